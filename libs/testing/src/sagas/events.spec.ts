/** The events that a saga function emits through a `ClientProxy`, in a Nest application on the real engine. */
import { AssentClient } from '@assent/client';
import { outsideHandler } from '@assent/participant';
import { ClientProxy, ClientTCP, type ReadPacket } from '@nestjs/microservices';
import { Test, type TestingModule } from '@nestjs/testing';
import { ParticipantModule, Saga, type SagaContext } from 'assent/participant/nest';
import { underRules } from '../../test/earlier-rules.js';
import { TestCoordinator } from '../index.js';

type Code = (saga: SagaContext, emit: () => unknown) => Promise<unknown>;

const MINUTE = 60_000;
const REFUSAL = "the function emits the event 'placed', which every replay would repeat. Move it into a step or saga.run";
const done = () => undefined;
const coordinator = new TestCoordinator({ 'shop.do': done }, { handlerTimeoutMs: 60_000 });
const assent = new AssentClient({ coordinator });
const warnings: string[] = [];
let sent = 0;
let app: TestingModule | undefined;

class RecordingClient extends ClientTCP {
  override async connect() {}

  protected override async dispatchEvent(_packet: ReadPacket) {
    sent += 1;
  }
}

async function deploy(code: Code, options: { readonly strict?: false } = {}): Promise<void> {
  const events = new RecordingClient({});
  class Checkout {
    @Saga('flows.checkout', options)
    run(_order: object, saga: SagaContext) {
      return code(saga, () => events.emit('placed', {}));
    }
  }
  await app?.close();
  const providers = [Checkout, { provide: ClientProxy, useValue: events }];
  app = await Test.createTestingModule({ imports: [ParticipantModule.forRoot({ name: 'flows', coordinator })], providers }).compile();
  app.useLogger({ log: done, error: done, warn: (line: unknown) => warnings.push(JSON.stringify(line)) });
  await app.init();
}

const start = () => assent.saga('checkout', { gid: 'g' }).code('flows.checkout', {}).run();
const finish = () => coordinator.settle().then(() => assent.get('g'));
const step = (saga: SagaContext) => saga.step('shop.do', {});

afterEach(async () => {
  await coordinator.reset();
  warnings.length = 0;
  sent = 0;
});
afterAll(() => app?.close());

/** Each emits one event, and goes on for at least a minute. */
const CARELESS: [string, Code][] = [
  ['before its first step', async (saga, emit) => [void emit(), await saga.sleep(MINUTE)]],
  ['after a step', async (saga, emit) => [await step(saga), void emit(), await saga.sleep(MINUTE)]],
  ['after a value', async (saga, emit) => [await saga.value('n', () => 1), void emit(), await saga.sleep(MINUTE)]],
  [
    'between a request and its await',
    async (saga, emit) => {
      const sleep = saga.sleep(MINUTE);
      emit();
      await sleep;
    },
  ],
  ['beside an open sleep', async (saga, emit) => Promise.all([saga.sleep(MINUTE), step(saga).then(() => void emit())])],
];

describe.each([1, 2] as const)('under the rules %i', (rules) => {
  it.each<[string, Code]>([
    ...CARELESS,
    ['before it returns', (saga, emit) => step(saga).then(() => void emit())],
    ['and catches the error', (saga, emit) => step(saga).then(emit).catch(done)],
  ])('a function that emits %s is stopped before the event leaves', async (_when, code) => {
    await deploy(code);

    const ending = underRules(rules, () => start().then(finish));

    await expect(ending).rejects.toThrow(REFUSAL);
    expect(sent).toBe(0);
  });

  it.each(CARELESS)('a running saga goes on if it has already emitted %s', async (_when, code) => {
    await deploy(code, { strict: false });
    await underRules(rules, () => start().then(() => coordinator.advance(1_000)));

    await deploy(code);

    expect(await finish()).toMatchObject({ status: 'committed' });
  });
});

it('stops a function that emits after the first of two outcomes that arrive together', async () => {
  await deploy((saga, emit) => Promise.all([saga.sleep(1_000).then(() => void emit()), saga.sleep(1_000)]));

  await expect(start().then(finish)).rejects.toThrow(REFUSAL);
  expect(sent).toBe(0);
});

it('parks the saga, and sends one event after a deployment has moved the call into saga.run', async () => {
  await deploy((saga, emit) => step(saga).then(() => void emit()));
  await expect(start().then(finish)).rejects.toThrow(REFUSAL);
  await coordinator.advance(10 * MINUTE);
  expect(await assent.get('g')).toMatchObject({ parked: { code: 'strict_refusal' } });

  await deploy((saga, emit) => step(saga).then(() => saga.run('announce', emit, { undo: 'none' })));
  await coordinator.retry();

  expect(await finish()).toMatchObject({ status: 'committed' });
  expect(sent).toBe(1);
});

it('lets the action and the undo of saga.run emit once each', async () => {
  await deploy(async (saga, emit) => {
    const announced = saga.run('announce', emit, { undo: emit });
    await announced;
    await saga.undo(announced);
    await step(saga);
  });

  expect(await start().then(finish)).toMatchObject({ status: 'committed' });
  expect(sent).toBe(2);
});

it('lets every replay emit in outsideHandler, without a warning', async () => {
  await deploy(async (saga, emit) => {
    void outsideHandler(async () => void emit());
    await step(saga);
  });

  expect(await start().then(finish)).toMatchObject({ status: 'committed' });
  expect(sent).toBe(coordinator.calls.filter(({ op }) => op === 'next').length);
  expect(warnings).toEqual([]);
});

it('only warns if the saga has strict: false', async () => {
  await deploy((saga, emit) => step(saga).then(() => void emit()), { strict: false });

  expect(await start().then(finish)).toMatchObject({ status: 'committed' });
  expect(sent).toBe(1);
  expect(warnings).toEqual([expect.stringContaining(REFUSAL)]);
});
