/** "Succeeded" means opposite things for a rollback and for a pivot, so every `resolve` names the operation that it answers. */
import { until } from '../support/until.js';
import { AskingParticipant, CARD } from './support/asking-participant.js';
import { refusal } from './support/scripted-participant.js';

let shop: AskingParticipant;
beforeAll(async () => {
  shop = await AskingParticipant.start();
});
afterAll(() => shop.stop());

const SUCCEEDED = { branch: 'card', outcome: 'succeeded' };
const stock = { id: 'stock', contract: 'stock.reserve' };

function job(query: object, more: object = {}) {
  return shop.assent.post('/v1/jobs', { action: 'resolve', reason: 'a test', parameters: SUCCEEDED, query, ...more });
}

const dryRun = (query: object, more: object = {}) => job(query, { dryRun: true, ...more });
const begin = (...args: readonly string[]) =>
  shop.command('jobs', 'begin', 'resolve', '--parameters', JSON.stringify(SUCCEEDED), '--reason', 'a test', ...args);

describe('A resolve job', () => {
  let pivot: string;
  let refund: string;
  beforeAll(async () => {
    pivot = await shop.park('action', { name: 'mixed', branches: [stock, { ...CARD, pivot: true }] });
    refund = await shop.park('compensate', { name: 'mixed', branches: [stock, CARD] });
  });

  it.each([[{ attention: 'parked', participant: 'payment' }], [{ name: 'mixed' }], [{ name: 'mixed', op: 'compensate' }]])(
    'is refused without "op", like its dry run, if it selects %j',
    async (query) => {
      const answers = [await dryRun(query), await job(query), await job(query, { parameters: { ...SUCCEEDED, force: true } })];
      expect(answers).toMatchObject(Array(3).fill({ status: 409, body: { code: 'op_required' } }));
      expect((await shop.assent.get('/v1/jobs')).body.items).toEqual([]);
    },
  );

  it('is told at which operations its transactions wait', async () => {
    expect((await dryRun({ name: 'mixed' })).body.detail).toContain('waits at the operation "compensate" or "action"');
  });

  it('is stopped by a mistyped branch', async () => {
    const { body } = await job({ name: 'mixed' }, { parameters: { ...SUCCEEDED, branch: 'crad', op: 'compensate' } });
    const shown = async () => (await shop.assent.get(`/v1/jobs/${String(body.id)}`)).body;
    await until('the job has ended', async () => (await shown()).finishedAt !== null);
    expect(await shown()).toMatchObject({ state: 'stopped', cause: expect.stringContaining('unknown_branch') });
  });

  it('is refused without "op" even if it lists its gids', async () => {
    const { code, complaint } = await begin('--gids', `${pivot},${refund}`);
    expect([code, complaint]).toEqual([1, expect.stringContaining('op_required')]);
  });

  it('is not started with an empty list of gids, which would leave only its filter', async () => {
    const { code, complaint } = await begin('--name', 'mixed', '--gids', '');
    expect(code).not.toBe(0);
    expect(complaint).toContain('--gids names no transaction');
  });

  it('is the only job that needs "op"', async () => {
    const retry = await dryRun({ name: 'mixed' }, { action: 'retry', parameters: {} });
    expect(retry.status).toBe(200);
  });

  it('resolves only the operation that it names', async () => {
    const parameters = { ...SUCCEEDED, op: 'compensate' };
    expect((await dryRun({ name: 'mixed' }, { parameters })).body).toMatchObject({ expected: { done: 1, failed: 1 } });

    const { body } = await job({ name: 'mixed' }, { parameters });
    await until('the job has ended', async () => (await shop.assent.get(`/v1/jobs/${String(body.id)}`)).body.finishedAt !== null);
    await shop.untilStatus(refund, 'aborted');
    expect((await shop.assent.get('/v1/transactions?attention=parked')).body.items).toMatchObject([{ gid: pivot }]);
  });
});

describe('A single resolve', () => {
  const resolve = (gid: string, more: object = {}) =>
    shop.assent.post(`/v1/transactions/${gid}/actions/resolve`, { ...SUCCEEDED, reason: 'a test', ...more });

  it.each(['action', 'cancel'] as const)('is refused without "op", also in its dry run, and names the %s', async (op) => {
    const gid = await shop.park(op);
    const refused = { status: 409, body: { code: 'op_required', detail: expect.stringContaining(`"${op}"`) } };
    expect([await resolve(gid, { dryRun: true }), await resolve(gid)]).toMatchObject([refused, refused]);
    expect((await resolve(gid, { op })).body).toMatchObject({ outcome: 'done', op });
  });

  it('that is typed twice does not resolve the refund, which the operator can then make and resolve', async () => {
    const gid = await shop.park('action', { branches: [CARD, { id: 'ship', contract: 'stock.ship' }] });
    shop.stock.on('stock.ship', 'action', () => refusal('SOLD_OUT', 'nothing is left'));
    await resolve(gid, { op: 'action' });
    await until('the refund is parked', async () => (await shop.command('show', gid)).output.includes('--op compensate'));

    expect((await resolve(gid)).body).toMatchObject({ code: 'op_required', detail: expect.stringContaining('"compensate"') });
    expect((await resolve(gid, { op: 'action' })).body.code).toBe('not_parked');
    expect((await resolve(gid, { op: 'compensate' })).body.outcome).toBe('done');
    await shop.untilStatus(gid, 'aborted');
  });

  it('names its operation on the command line, which no other action does', async () => {
    const gid = await shop.park('cancel');
    const paused = await shop.command('pause', gid, '--reason', 'a test');
    const resolved = await shop.command(
      'resolve',
      gid,
      '--branch',
      'card',
      '--op',
      'cancel',
      '--outcome',
      'succeeded',
      '--reason',
      'a test',
    );
    expect(paused.output).not.toContain('Operation');
    expect(resolved.output).toMatch(/^Done: resolve .*\nOperation: cancel$/);
  });

  it('is printed by "assent show" with an --op that keeps its answer from a later rollback', async () => {
    const gid = await shop.park('try');
    const { output } = await shop.command('show', gid);
    const [printed = ''] = /resolve \S+ --branch card --op try/.exec(output) ?? [];
    await shop.command('abort', gid, '--reason', 'too late');
    await until('the cancel is parked', async () => (await shop.command('show', gid)).output.includes('--op cancel'));

    const late = await shop.command(...printed.split(' '), '--outcome', 'succeeded', '--reason', 'it is paid');
    expect(late.complaint).toContain('not_parked');
  });
});
