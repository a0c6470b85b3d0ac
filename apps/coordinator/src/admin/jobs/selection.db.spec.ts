/** A job runs on the transactions that its dry run has counted. */
import { storeOn } from '../../../../../test/contract/support/opened.js';
import { aBegin, anAudit, Node } from '../../../../../test/contract/support/rows.js';
import { describeOn, sqlite, storeServers } from '../../../../../test/support/databases.js';
import type { Principal } from '../../rest/access/index.js';
import { StoreHandle } from '../../rest/handles.js';
import type { JobBody } from './job.schema.js';
import { JobTable } from './job-table.js';
import { JobSelections } from './selection.js';

const ada: Principal = { name: 'ada', role: 'operator' };
const body: JobBody = { action: 'abort', query: { name: 'gift' }, reason: 'tests' };

describeOn([sqlite, storeServers], 'The dry run of a job', (dbms) => {
  const opened = storeOn(dbms);

  it('keeps what it has counted, for one job of the same principal with the same request', async () => {
    const store = new StoreHandle().open(opened());
    const selections = new JobSelections(store);
    const jobs = store.table(JobTable);
    const node = await Node.enter(opened().store);
    await node.commit({ begins: ['a', 'b'].map((gid) => aBegin(gid, null, { name: 'gift' })) });
    const { id, total } = await selections.keep(body, {}, ada);
    await node.commit({ begins: [aBegin('late', null, { name: 'gift' })] });
    expect(total).toBe(2);
    expect([await jobs.find(id), await jobs.list(null, 9)]).toEqual([null, []]);

    expect(await selections.find(body, {}, { ...ada, name: 'bob' })).toBeNull();
    expect(await selections.find({ ...body, query: { name: 'other' } }, {}, ada)).toBeNull();
    await expect(selections.find({ ...body, action: 'retry', selection: id }, {}, ada)).rejects.toMatchObject({ code: 'selection_gone' });
    const preview = await selections.find({ ...body, selection: id }, {}, ada);
    expect((await selections.find(body, {}, ada))?.id).toBe(id);

    // `--older-than` of the command line is another time by now.
    const older = await selections.keep({ ...body, query: { name: 'gift', to: '2099-01-01T00:00:00.000Z' } }, {}, ada);
    const later = { ...body, query: { name: 'gift', to: '2099-01-01T00:01:00.000Z' }, selection: older.id };
    expect((await selections.find(later, {}, ada))?.id).toBe(older.id);
    const atOnce = { ...body, query: { name: 'gift', to: '2099-01-01T00:00:00.100Z' } };
    expect((await selections.find(atOnce, {}, ada))?.id).toBe(older.id);
    expect(await selections.find({ ...atOnce, query: { name: 'gift', to: '2099-01-01T00:01:00.000Z' } }, {}, ada)).toBeNull();

    const job = { ...preview!, id: 'job', state: 'canary' } as const;
    expect(await jobs.createFrom(preview!, job, anAudit(''))).toBe(true);
    expect((await jobs.items('job', null, 0, 9)).map(({ gid }) => gid).sort()).toEqual(['a', 'b']);
    expect(await jobs.createFrom(preview!, { ...job, id: 'second' }, anAudit(''))).toBe(false);
  });

  it('is found whatever the order of the filters and parameters, but not if their values differ', async () => {
    const selections = new JobSelections(new StoreHandle().open(opened()));
    const { id } = await selections.keep({ ...body, query: { name: 'sorted', status: 'active' } }, { code: 'X', children: true }, ada);
    const reordered = { ...body, query: { status: 'active', name: 'sorted' } };
    expect(await selections.find(reordered, { children: true, code: 'X' }, ada)).toMatchObject({ id });
    expect(await selections.find(reordered, { children: false, code: 'X' }, ada)).toBeNull();
  });

  it('is not taken for the next job once a job has covered it, unless it is named', async () => {
    const store = new StoreHandle().open(opened());
    const selections = new JobSelections(store);
    const upTo = (year: number) => ({ ...body, query: { name: 'twice', to: `${year}-01-01T00:00:00.000Z` } });
    const wider = await selections.keep(upTo(2099), {}, ada);
    const first = await selections.keep(upTo(2098), {}, ada);
    const second = await selections.keep(upTo(2098), {}, ada);
    const used = await selections.find({ ...upTo(2098), selection: second.id }, {}, ada);
    await store.table(JobTable).createFrom(used!, { ...used!, id: 'covering', state: 'finished' }, anAudit(''));
    expect(await selections.find(upTo(2098), {}, ada)).toBeNull();
    expect(await selections.find({ ...upTo(2098), selection: first.id }, {}, ada)).toMatchObject({ id: first.id });
    expect(await selections.find(upTo(2099), {}, ada)).toMatchObject({ id: wider.id });
  });
});
