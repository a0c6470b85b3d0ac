/** The policy and the deadline of a saga whose start names only its function, on the real engine and in `playSaga`. */
import { AssentClient, type SagaContext, type TransactionOptions } from '@assent/client';
import { type Code, DAY, MINUTE, type Options, SagaStage, step } from '../../test/saga-stage.js';
import { playSaga } from '../index.js';

const stage = SagaStage.forEachTest();
const { coordinator, effects, warnings } = stage;
const assent = new AssentClient({ coordinator });
const halfAnHour: Code = (saga) => step(saga, 'stock').then(() => saga.signal('paid', { timeoutMs: 30 * MINUTE }));
const start = (options: TransactionOptions = {}) =>
  assent
    .saga('main', { gid: 'g', key: 'ada', ...options })
    .code('flows.main', {})
    .run();

it.each<[Options, TransactionOptions, string, string]>([
  [{}, {}, 'patient', 'committed'],
  [{ policy: 'standard' }, {}, 'standard', 'aborted'],
  [{ policy: { name: 'standard', version: 1 } }, {}, 'standard', 'aborted'],
  [{ deadlineMs: MINUTE }, {}, 'patient', 'aborted'],
  [{ policy: 'standard', deadlineMs: DAY }, {}, 'standard', 'committed'],
  [{ policy: 'standard' }, { policy: 'patient' }, 'patient', 'committed'],
  [{ policy: 'standard' }, { deadlineMs: DAY }, 'standard', 'committed'],
  [{ deadlineMs: MINUTE }, { deadlineMs: DAY }, 'patient', 'committed'],
  [{ deadlineMs: DAY }, { policy: 'standard' }, 'standard', 'committed'],
])('a wait of half an hour, declared with %j and started with %j, runs under %s and ends %s', async (declared, given, name, status) => {
  await stage.deploy(halfAnHour, declared);

  await start(given);

  expect(await stage.end()).toMatchObject({ status, policy: { name } });
  expect(warnings).toEqual([]);
});

it('a saga without a policy outlasts an outage of an hour', async () => {
  await stage.deploy((saga) => step(saga, 'stock').then(() => step(saga, 'pay')));
  coordinator.inject({ kind: 'request_lost', contract: 'shop.do', skip: 1, forMs: 60 * MINUTE });

  await start();

  expect(await stage.end()).toMatchObject({ status: 'committed' });
  expect(effects).toEqual(['+stock', '+pay']);
});

it('a repeated start resumes a saga that has adopted the declared limits', async () => {
  await stage.deploy(halfAnHour, { policy: 'standard', deadlineMs: DAY });
  await start();
  await coordinator.advance(MINUTE);

  expect(await start()).toMatchObject({ resumed: true, policy: { name: 'standard' } });
});

it('a running saga keeps its limits if a deployment declares others', async () => {
  await stage.deploy(halfAnHour);
  await start();
  await coordinator.advance(MINUTE);

  await stage.deploy(halfAnHour, { policy: 'standard' });

  expect(await stage.end()).toMatchObject({ status: 'committed', policy: { name: 'patient' } });
});

it('a function that declares standard gives its first inline step twenty seconds', async () => {
  await stage.deploy((saga) => saga.run('pay', () => 1, { undo: () => undefined }), { policy: 'standard' });
  coordinator.inject({ kind: 'request_lost', contract: 'flows.main', op: 'run' });

  await start();
  const runs = () => coordinator.callNames.filter((name) => name === 'flows.main run');

  await coordinator.advance(19_000);
  expect(runs()).toHaveLength(1);
  await coordinator.advance(6_000);
  expect(runs()).toHaveLength(2);
  expect(await stage.end()).toMatchObject({ status: 'committed' });
});

it('playSaga gives a saga no deadline, and does not warn about it', async () => {
  const emitWarning = jest.spyOn(process, 'emitWarning');

  const played = await playSaga((_: object, saga: SagaContext) => saga.sleep(DAY), {}, {});

  expect(played.status).toBe('committed');
  expect(emitWarning).not.toHaveBeenCalled();
});
