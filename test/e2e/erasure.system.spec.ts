/** After an erasure, no table of the coordinator has the data of a saga, of its children or of its successors. */
import { existsSync, readFileSync } from 'node:fs';
import { planRepair } from '@assent/engine';
import { childGidOf, successorGidOf } from '@assent/protocol';
import { openTransactionStore } from '@assent/store';
import { makeApiKey } from '../../apps/coordinator/src/rest/access/index.js';
import { runCommand } from '../support/coordinator/run-command.js';
import { coordinatorServer, describeOn, inMatrix } from '../support/databases.js';
import { until } from '../support/until.js';
import type { TestCoordinator } from './support/coordinators.js';
import { coordinatorSqlite, groundOn } from './support/databases.js';
import { refusal, ScriptedParticipant } from './support/scripted-participant.js';

const SECRET = 'ada@example.com';
const keys = { root: makeApiKey(), bob: makeApiKey() };
const data = { mail: SECRET };

/** The function requests the steps in its payload, and then ends as the payload says. */
const child = { steps: { big: { contract: 'shop.work', payload: { text: SECRET.repeat(2_000) } } }, end: { result: data } };
const steps = {
  note: { value: data },
  work: { contract: 'shop.work', payload: data },
  refused: { contract: 'shop.refuse', payload: data },
  failing: { contract: 'shop.fail', payload: data, attempts: 1 },
  kid: { child: 'shop.flow', payload: child, key: SECRET },
};
const last = { steps: { go: { signal: 'go' } }, end: { rejected: { code: 'GONE', message: SECRET } } };

describeOn([inMatrix(coordinatorSqlite), coordinatorServer], 'erasing a transaction', (dbms) => {
  const ground = groundOn(dbms);
  let assent: TestCoordinator;
  let shop: ScriptedParticipant;
  const post = (path: string, body: object, key = keys.root) => assent.post(`/v1/${path}`, body, { 'x-api-key': key });
  const read = async (path: string) => (await fetch(`${assent.url}/v1/${path}`, { headers: { 'x-api-key': keys.root } })).text();
  const shows = (gid: string, text: string) =>
    until(text, async () => (await read(`transactions/${gid}`)).includes(text), { withinMs: 60_000 });
  const cli = async (key: string, ...args: readonly string[]) => {
    const { lines, complaint } = await runCommand({ ASSENT_URL: assent.url, ASSENT_KEY: key }, ...args, '--reason', 'request 4711');
    return [...lines, complaint].join('\n');
  };
  const start = (gid: string, key: string, payload: object) =>
    post('transactions', { gid, key, pattern: 'saga', code: { contract: 'shop.flow', payload } });

  beforeAll(async () => {
    shop = await ScriptedParticipant.start();
    const access = { ASSENT_AUTH: 'on', ASSENT_API_KEYS: `root:admin=${keys.root},bob:operator=${keys.bob}` };
    assent = await ground().start({ ...access, ASSENT_PARTICIPANTS: `shop=${shop.url}` });
    shop.key = assent.key('shop');
    shop.on('shop.work', 'action', () => ({ status: 200, body: data }));
    shop.on('shop.refuse', 'action', () => refusal('NO', SECRET));
    shop.on('shop.fail', 'action', () => ({ status: 500, body: { code: 'internal', thrown: { name: 'Error', message: SECRET } } }));
    shop.on('shop.flow', 'next', ({ body }) => {
      const call = JSON.parse(body) as { history?: object };
      const { payload, journal = [] } = (call.history ?? call) as { payload: typeof child; journal?: unknown[] };
      const next = journal.length === 0 ? { steps: payload.steps } : { steps: {}, end: payload.end };
      return { status: 202, body: { rules: 2, progress: payload.end, ...next } };
    });
  });
  afterAll(async () => {
    await assent.stop();
    await shop.stop();
  });

  it('waits for a parent that needs the result, and names the transactions that keep a copy', async () => {
    const quick = { steps: { v: { value: 1 } }, end: { result: 'kept' } };
    await start('other', 'other', {
      ...quick,
      steps: { kid: { child: 'shop.flow', payload: quick, compensate: 'none' }, go: { signal: 'go' } },
    });
    const kid = childGidOf('other', 'kid');
    await shows(kid, '"committed"');
    expect(await cli(keys.root, 'erase', kid)).toContain('Its parent other is still active');
    await cli(keys.root, 'signal', 'other', 'go');
    await shows('other', '"committed"');
    expect(await cli(keys.root, 'erase', kid)).toMatch(/of 1 transaction\..*keep their data: other/s);
    expect(await read('transactions/other')).toContain('"result":"kept"');
  });

  it('covers its children and its chain once all have finished, and keeps the outcomes', async () => {
    const payload = { steps, end: { continueWith: last } };
    const successor = successorGidOf('order');
    await start('order', SECRET, payload);
    await shows('order', '"committed"');
    expect(await cli(keys.root, 'erase', 'order')).toContain(`${successor}, which belongs to order, is still active`);
    await post('approval-rules', { action: 'signal', role: 'operator' });
    await shows(successor, '"name":"go"');
    const approval = /approvals show (\S+)/.exec(await cli(keys.bob, 'signal', successor, 'go', JSON.stringify(data)))?.[1];
    expect((await post(`approvals/${approval}/approve`, { comment: 'fine' })).status).toBe(200);
    await shows(successor, '"aborted"');
    expect(await cli(keys.root, 'erase', successor, '--dry-run')).toContain('this erases the payloads, results, signals and keys of 3');
    expect(await read('transactions/order')).toContain(SECRET);
    expect(await cli(keys.root, 'erase', successor)).toContain('Erased the payloads, results, signals and keys of 3');
    expect(await cli(keys.root, 'erase', 'order')).toContain('already erased');
    expect(await read('transactions/order/timeline')).toMatch(/shop.work action succeeded.*root: erase \(reason: request 4711\)/);
    expect(await read(`approvals/${approval}`)).toContain('"approved"');
    expect((await post('transactions/order/payloads', { branch: '_initiator', reason: 'check' })).body.payload).toBe('erased');
    expect((await post(`transactions/${successor}/payloads`, { branch: '_initiator', reason: 'check' })).status).toBe(200);
    expect((await start('order', SECRET, payload)).body).toMatchObject({ resumed: true, erased: true, key: null });
    const file = ground().url.replace('sqlite:', '');
    expect([file, `${file}-wal`].filter((path) => existsSync(path) && readFileSync(path).includes(SECRET))).toEqual([]);
    await assent.stop();
    const { store, dataSource } = await openTransactionStore({ url: ground().url, leaseMs: 60_000 });
    const tables = await Promise.all(dataSource.entityMetadatas.map(({ target }) => dataSource.manager.find(target)));
    const [row] = await store.readMany(['order']).finally(() => store.close());
    expect(tables.flat().filter((one) => JSON.stringify(one).includes(SECRET))).toEqual([]);
    expect(planRepair(row, 'work', 'missing')).toEqual({ ops: [], payload: null });
  });
});
