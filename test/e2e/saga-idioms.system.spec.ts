/** Common saga functions end in the same way on a real coordinator, over HTTP, over NATS and with two nodes, and in `playSaga`. */
import { AssentClient, SagaChangedError } from '@assent/client';
import { BusinessRejection, type SagaContext, type StepRefusedError } from '@assent/participant';
import { playSaga, refuses, replaySaga } from '@assent/testing';
import { openSqlite } from '../../libs/participant/test/support/data-sources.js';
import { runServiceOnNats } from '../../libs/participant/test/support/nats-service.js';
import { KEY, runService } from '../../libs/participant/test/support/running-service.js';
import { runCommand } from '../support/coordinator/run-command.js';
import { coordinatorServer, describeOn, itInMatrix } from '../support/databases.js';
import { describeOnNats, startNats } from '../support/nats.js';
import { until } from '../support/until.js';
import { captureWarnings } from '../support/warnings.js';
import { startCoordinator, testFolder } from './support/coordinators.js';
import { itRaces } from './support/race-cases.js';
import { effects, effectsOf, reserveAll, type SagaCase, sagaCases, undoWork, work } from './support/saga-cases.js';
import {
  deployment,
  expectEnding,
  expectOnCoordinator,
  opsOfMixedSaga,
  type Shop,
  shopProviders,
  untilShown,
} from './support/saga-service.js';
import { ScriptedParticipant } from './support/scripted-participant.js';
import { SharedDatabase } from './support/shared-database.js';

captureWarnings(
  'contains a Date',
  'three quarters of the 1 MiB',
  'would go on as if it always did',
  'lost a race against a sleep or a signal',
  'is a saga and not a step',
);

const table = sagaCases.map((sagaCase): [string, SagaCase] => [sagaCase.name, sagaCase]);
const final = { wait: 'final', timeoutMs: 60_000 } as const;

interface Shown {
  readonly createdAt: string;
  readonly branches: readonly { readonly forward: { readonly nextAt: string } }[];
}

let shop: Shop;
let cleanUps: (() => unknown)[] = [];

async function open(service: Shop['service'], environment: Record<string, string>, nodes = ['a']): Promise<void> {
  const folder = testFolder();
  cleanUps.push(() => folder.remove());
  cleanUps.push(() => service.close());
  const started = [];
  for (const name of nodes) {
    const coordinator = await startCoordinator(folder, { ASSENT_PARTICIPANT_KEYS: `shop=${KEY}`, ASSENT_NODE_NAME: name, ...environment });
    const client = new AssentClient({ baseUrl: coordinator.url });
    cleanUps.push(() => coordinator.stop());
    cleanUps.push(() => client.close());
    started.push({ coordinator, client });
  }
  shop = { service, coordinator: started[0]!.coordinator, assent: started[0]!.client, sender: started.at(-1)!.client };
}

async function close(): Promise<void> {
  for (const cleanUp of cleanUps.toReversed()) await cleanUp();
  cleanUps = [];
}

const startService = async () => runService(await openSqlite()(), { name: 'shop' }, shopProviders);

/** The step's first run outlasts the 3 s of the default policy, and its later runs hang. */
async function expectLateResult(): Promise<void> {
  const runs: ((result: string) => void)[] = [];
  const send = () => new Promise<string>((resolve) => runs.push(resolve) === 2 && runs[0]!('sent'));
  deployment.code = (saga) => saga.run('mail', send, { undo: 'none' });
  expect(await shop.assent.saga('deployed').code('shop.deployed', {}).run(final)).toMatchObject({ status: 'committed', result: 'sent' });
  expect(runs).toHaveLength(2);
}

/** The policy alone would retry the step within a second. */
async function expectRequestedDelay(): Promise<void> {
  const attempts: number[] = [];
  deployment.code = (saga) =>
    saga.run('mail', ({ attempt, retryAfter }) => retryAfter(attempts.push(attempt) === 1 ? undefined : '50'), { undo: 'none' });
  const { gid } = await shop.assent.saga('deployed', { deadlineMs: 600_000 }).code('shop.deployed', {}).run();
  await untilShown(shop, gid, /retried in 50000 ms/);
  const { createdAt, branches } = (await (await fetch(`${shop.coordinator.url}/v1/transactions/${gid}`)).json()) as Shown;
  expect(Date.parse(branches[0]!.forward.nextAt) - Date.parse(createdAt)).toBeGreaterThanOrEqual(50_000);
  expect(attempts).toEqual([1, 2]);
  await shop.assent.abort(gid, 'the test has ended', final);
}

describe('In playSaga, a saga function', () => {
  it.each(table)('%s', async (_name, sagaCase) => {
    effects.clear();
    const { code, payload = {}, schema, policy, signals = [], expected } = sagaCase;
    const fakes = {
      'shop.op': { action: work, deliver: work, compensate: undoWork },
      'shop.reserveAll': refuses('handler_invalid', 'shop.reserveAll is a saga and not a step'),
    };
    const takesMs = { approve: 1_000, charge: 1_000, card: 1_000 };
    const options = { policy, signals, takesMs, children: { 'shop.reserveAll': reserveAll }, ...(schema && { schema }) };
    const played = playSaga((input: object, saga: SagaContext) => code(saga, input as never), payload, fakes as never, options);
    if (!('changed' in expected)) return expectEnding(sagaCase, 'played', await played);
    await expect(played).rejects.toThrow(SagaChangedError);
    await expect(played).rejects.toThrow(expected.changed);
  });
});

describe('On a coordinator, a saga function', () => {
  let legacy: ScriptedParticipant;
  beforeAll(async () => {
    legacy = await ScriptedParticipant.start();
    legacy.key = KEY;
    cleanUps.push(() => legacy.stop());
    const service = await startService();
    const participants = `shop=${await service.app.getUrl()},legacy=${legacy.url}`;
    await open(service, { ASSENT_PARTICIPANTS: participants, ASSENT_PARTICIPANT_KEYS: `shop=${KEY},legacy=${KEY}` });
  });
  afterAll(close);

  it.each(table)('%s', (_name, sagaCase) => expectOnCoordinator(shop, sagaCase));

  const step = (saga: SagaContext, id: string, job = {}) => saga.step('shop.op', job, { id });
  const deploy = (code: typeof deployment.code, key?: string) => {
    deployment.code = code;
    return shop.assent.saga('deployed', { policy: 'standard', deadlineMs: 30 * 86_400_000, ...(key && { key }) }).code('shop.deployed', {});
  };

  it('gets the result of an inline step that has outlasted its call', expectLateResult);
  it('delays the retry of an inline step that asks for it', expectRequestedDelay);

  it('needs no call after an inline step', async () => {
    expect(await opsOfMixedSaga(shop.assent)).toEqual(['next', 'run', 'run', 'action', 'next']);
  });

  it('receives a number that a double cannot hold as text', async () => {
    legacy.on('legacy.create', 'action', () => ({ status: 200, body: '{"id":7615917337495251231}' }));
    const { result } = await deploy(async (saga) => step(saga, 'next', { echo: await saga.step('legacy.create', {}) })).run(final);
    expect(result).toEqual({ echo: { id: '7615917337495251231' } });
  });

  it('does not skip a long sleep when a deployment removes an earlier one', async () => {
    const rest = async (saga: SagaContext) => [
      await step(saga, 'approve', { isSlow: true }),
      await saga.sleep(7 * 86_400_000),
      await step(saga, 'charge'),
    ];
    const { gid } = await deploy(async (saga) => [await saga.sleep(10), await rest(saga)]).run();
    await until('the approval is pending', () => effectsOf(gid).has('approve'));
    deployment.code = rest;
    await shop.service.barrier.complete(gid, 'approve');
    await untilShown(shop, gid, /saga_changed.*sleep/);
    expect([...effectsOf(gid)]).toEqual(['approve']);
    await shop.assent.abort(gid, 'the test is over', final);
  });

  it('shows its progress, what it waits for, and the signals that it has not read', async () => {
    const { gid } = await deploy(async (saga) => {
      saga.progress({ stage: 'approval' });
      return saga.signal('approved', { timeoutMs: 3_600_000 });
    }, 'order-1').run();
    await untilShown(shop, gid, /"stage"/);
    await shop.assent.signal(gid, 'noise');
    const waitsFor = [{ kind: 'signal', name: 'approved', untilMs: expect.any(Number) }];
    expect(await shop.assent.get(gid)).toMatchObject({ progress: { stage: 'approval' }, waitsFor });
    const target = { saga: 'shop.deployed', key: 'order-1' };
    expect(await shop.assent.signal(target, 'approved', { by: 'ada' }, final)).toEqual({ gid, status: 'committed' });
    expect(await shop.assent.get(gid)).toMatchObject({
      result: { by: 'ada' },
      unreadSignals: [{ name: 'noise', atMs: expect.any(Number) }],
    });
    await expect(shop.assent.signal(gid, 'approved', { by: 'bob' })).rejects.toMatchObject({ code: 'content_differs' });
  });

  it('names the step whose rejection it has not caught', async () => {
    const { rejection } = await deploy((saga) => step(saga, 'hotel', { refuse: 'FULL' })).run(final);
    expect(rejection).toMatchObject({ branch: '_initiator', step: 'hotel', code: 'FULL' });
  });

  it('can be replayed from the output of "assent history"', async () => {
    const code = async (saga: SagaContext) => [
      await saga.value('v', () => 1),
      await step(saga, 'a', { at: saga.begunAt }),
      await saga.sleep(1),
    ];
    const { gid } = await deploy(code).run(final);
    const exported = (await runCommand({ ASSENT_URL: shop.coordinator.url }, 'history', gid)).lines.join('\n');
    await expect(replaySaga((_: object, saga: SagaContext) => code(saga), exported)).resolves.toBeUndefined();
    await expect(replaySaga(async () => undefined, exported)).rejects.toThrow(SagaChangedError);
  });

  it('is aborted if it writes to the database', async () => {
    const { rejection } = await deploy(() => shop.service.dataSource.query('DELETE FROM seat')).run(final);
    expect(rejection?.code).toBe('handler_invalid');
  });

  it('may write to the database in an inline step', async () => {
    const write = () => shop.service.transactions.run((manager) => manager.query('DELETE FROM seat')).then(() => 'written');
    expect((await deploy((saga) => saga.run('write', write, { undo: 'none' })).run(final)).result).toBe('written');
  });

  it('is not reported as aborted while a deployment keeps an inline step from being undone', async () => {
    let refunds = 0;
    const code = async (saga: SagaContext) => [await saga.run('card', () => 1, { undo: () => (refunds += 1) }), await saga.signal('never')];
    const { gid } = await deploy(code).run();
    await untilShown(shop, gid, /"name":"never"/);
    deployment.code = async () => undefined;
    await shop.assent.abort(gid, 'cancelled');
    await untilShown(shop, gid, /saga_changed.*card/);
    deployment.code = code;
    expect([(await shop.assent.wait(gid, 'final', 60_000)).status, refunds]).toEqual(['aborted', 1]);
  });

  it('tells a duplicate webhook from one that arrives after the rollback', async () => {
    const { barrier } = shop.service;
    const pay = async () => {
      const { gid } = await deploy(async (saga) => [await step(saga, 'pay', { isSlow: true }), await saga.signal('never')]).run();
      await until('the payment is pending', () => effectsOf(gid).has('pay'));
      return gid;
    };
    const [paid, late] = [await pay(), await pay()];
    expect([await barrier.outcomeOf(paid, 'pay'), await barrier.complete(paid, 'pay')]).toEqual(['pending', 'ended']);
    for (const gid of [paid, late]) await shop.assent.abort(gid, 'cancelled', final);
    expect([await barrier.complete(paid, 'pay'), await barrier.complete(late, 'pay')]).toEqual(['already_ended', 'already_ended']);
    expect([await barrier.outcomeOf(paid, 'pay'), await barrier.outcomeOf(late, 'pay')]).toEqual(['completed', 'rolled_back']);
  });

  it('is pointed to signals if a step after its pivot is completed through the barrier', async () => {
    const { gid } = await deploy(async (saga) => [await saga.step('shop.op', {}, { pivot: true }), await step(saga, 'late')]).run(final);
    await expect(shop.service.barrier.complete(gid, 'late')).rejects.toThrow('saga.signal');
  });

  it('is undone if it names a contract that the service does not have', async () => {
    const { gid } = await deploy(async (saga) => [await step(saga, 'reserve'), await saga.step('shop.typo', {}, { attempts: 1 })]).run(
      final,
    );
    expect([(await shop.assent.get(gid))?.status, effectsOf(gid).size]).toEqual(['aborted', 0]);
  });
});

describeOnNats('Over NATS, a saga function', () => {
  beforeAll(async () => {
    const nats = await startNats();
    cleanUps.push(() => nats.stop());
    const service = await runServiceOnNats(await openSqlite()(), nats.url, { name: 'shop' }, shopProviders);
    await open(service, { ASSENT_NATS_URL: nats.url, ASSENT_PARTICIPANTS: 'shop=nats:' });
  });
  afterAll(close);

  itInMatrix.each(table)('%s', (_name, sagaCase) => expectOnCoordinator(shop, sagaCase));

  it('needs no call after an inline step', async () => {
    expect(await opsOfMixedSaga(shop.assent)).toEqual(['next', 'run', 'run', 'action', 'next']);
  });

  it('names the step whose rejection it has not caught', async () => {
    deployment.code = (saga) => saga.step('shop.op', { refuse: 'FULL' }, { id: 'hotel' });
    expect((await shop.assent.saga('deployed').code('shop.deployed', {}).run(final)).rejection?.step).toBe('hotel');
  });

  it.each([
    ['completed', (gid: string) => shop.service.barrier.complete(gid, 'pay'), 'paid'],
    ['rejected', (gid: string) => shop.service.barrier.reject(gid, 'pay', new BusinessRejection('DECLINED', 'No funds')), 'DECLINED'],
  ])('has a pending step polled until it is %s', async (_how, end, result) => {
    deployment.code = (saga) =>
      saga.step('shop.op', { isSlow: true }, { id: 'pay' }).then(
        () => 'paid',
        (error: StepRefusedError) => error.code,
      );
    const { gid } = await shop.assent.saga('deployed').code('shop.deployed', {}).run();
    await untilShown(shop, gid, /"outcome":"pending"/);
    await end(gid);
    expect(await shop.assent.wait(gid, 'final', 60_000)).toMatchObject({ status: 'committed', result });
  });

  it('reports a signal that only a race that had ended was waiting for', async () => {
    deployment.code = async (saga) => {
      await Promise.race([saga.signal('cancel'), saga.signal('approve')]);
      await saga.signal('close');
    };
    const { gid } = await shop.assent.saga('deployed').code('shop.deployed', {}).run();
    await untilShown(shop, gid, /"name":"cancel"/);
    for (const name of ['approve', 'cancel', 'close']) await shop.assent.signal(gid, name, {});
    expect(await shop.assent.wait(gid, 'final', 60_000)).toMatchObject({ status: 'committed', unreadSignals: [{ name: 'cancel' }] });
  });
});

describeOn(coordinatorServer, 'With two nodes, of which the other one receives the signals, a saga function', () => {
  beforeAll(async () => {
    const database = await SharedDatabase.create();
    cleanUps.push(() => database.drop());
    const service = await startService();
    await open(service, { ASSENT_DATABASE_URL: database.url, ASSENT_PARTICIPANTS: `shop=${await service.app.getUrl()}` }, ['a', 'b']);
  });
  afterAll(close);

  itRaces(() => shop);

  const needsJournal = /signal|child|charge|undoes|timed out/;
  it.each(table.filter(([name]) => needsJournal.test(name)))('%s', (_name, sagaCase) => expectOnCoordinator(shop, sagaCase));
});
