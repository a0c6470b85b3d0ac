/** `underEveryFault` must fail for the bugs that teams write, and pass the correct applications that resemble them. */
import { randomUUID } from 'node:crypto';
import { BusinessRejection, type SagaContext } from '@assent/participant';
import { charge, Kiosk, mail, type Parts, pay, sell, take } from '../../test/kiosk.js';
import { createSqliteDatabase, type FaultKind, type Scenario, type TemporaryDatabase, unreliable } from '../index.js';

const DAY = 86_400_000;
const DELIVERY: readonly FaultKind[] = ['request_lost', 'response_lost', 'rolled_back', 'duplicate', 'late', 'crash'];
let database: TemporaryDatabase;
let kiosk: Kiosk;
let warned: jest.SpyInstance;

type Case = Partial<Parts & Scenario<unknown>>;

/** To save time, the scenario has only those faults of the delivery that a case adds with `under`. */
function underEveryFault(given: Case) {
  return kiosk.coordinator.underEveryFault({
    before: () => kiosk.reset(given),
    run: () => kiosk.order(),
    check: async ({ transactions: [{ status }] }) =>
      expect(await kiosk.books()).toMatchObject(status === 'committed' ? { sold: 1, paid: 5 } : { sold: 0, paid: 0, mails: 0 }),
    without: DELIVERY,
    ...given,
  });
}

const under = (kind: FaultKind) => ({ without: DELIVERY.filter((other) => other !== kind) });
const standard = { run: () => kiosk.order('standard') };
const restart = () => kiosk.restart();
const down = () => Promise.reject(new Error('the provider is down'));
const inOrder = (...steps: readonly ((saga: SagaContext) => unknown)[]) => ({
  async checkout(saga: SagaContext) {
    for (const step of steps) await step(saga);
  },
});
const chargeWith = (options: Parameters<SagaContext['run']>[2]) =>
  inOrder(take, (saga) => saga.run<unknown>('card', ({ key }) => pay(key, 5), options));
const bank = unreliable({ payments: { create: (key: string, cents: number) => Promise.resolve(pay(key, cents)) } });
const rethrow = (error: Error) => Promise.reject(error);
const chargeAtBank = (ifChargeFails: (error: Error) => unknown, ifRefundFails: (error: Error) => unknown) =>
  inOrder(take, (saga) =>
    saga.run('card', ({ key }) => bank.payments.create(key, 5).catch(ifChargeFails), {
      undo: (_, { key }) => bank.payments.create(key, -5).catch(ifRefundFails),
    }),
  );
const threeDays = (saga: SagaContext) => saga.sleep(3 * DAY);

beforeAll(async () => {
  database = await createSqliteDatabase();
  kiosk = new Kiosk(database.url.slice('sqlite:'.length));
  await kiosk.restart();
});
beforeEach(() => {
  warned = jest.spyOn(process, 'emitWarning').mockImplementation(() => undefined);
});
afterEach(() => warned.mockRestore());
afterAll(async () => {
  await kiosk.close();
  await database.drop();
});

it.each<[string, Case, RegExp]>([
  ['a UUID in a payload', { ...standard, ...inOrder((saga) => take(saga, { id: randomUUID() })) }, /without any fault.*saga_changed/s],
  ['a write through the pool', { ...standard, take: ({ pool }) => sell(pool, 1) }, /without any fault.*handler_invalid/s],
  [
    'a handler that throws until the deadline',
    { ...standard, take: down },
    /action fails with Error: the provider is down\n.*planted-bugs/,
  ],
  ['a function that throws a plain error', inOrder(take, down), /next fails with Error: the provider is down/],
  ['a wrong refund in the last step', chargeWith({ undo: (_, { key }) => pay(key, -4) }), /kind: 'abort'.*reveals a compensation/s],
  ['a wrong compensation in the last step', { ...inOrder(charge, take), putBack: () => undefined }, /'abort', contract: 'kiosk.take'/],
  ['a compensation that throws', { putBack: down }, /compensate fails with Error: the provider is down.*The same happens with/s],
  ['a compensation that rejects', { putBack: () => Promise.reject(new BusinessRejection('TOO_LATE', 'no')) }, /is parked/],
  ['a refund without a key', { ...under('duplicate'), ...chargeWith({ undo: () => pay(randomUUID(), -5) }) }, /'duplicate'.*op: 'undo'/],
  [
    'an unknown outcome that is ignored',
    { ...under('response_lost'), ...chargeWith({ undo: (_, { key }) => pay(key, -5), undoUnknown: () => undefined }) },
    /whose outcome is unknown/,
  ],
  [
    'a charge inside a database transaction',
    {
      ...under('rolled_back'),
      ...inOrder(take),
      take: ({ manager, gid }) => sell(manager, 1).then(() => pay(gid, 5)),
      putBack: ({ manager, gid }) => sell(manager, -1).then(() => pay(gid, 0)),
    },
    /outside the handler's database transaction/,
  ],
  ['a swallowed error of a provider', chargeAtBank(() => undefined, rethrow), /'provider_down'.*op: 'run'/],
  ['a swallowed error of a refund at a provider', chargeAtBank(rethrow, () => undefined), /'provider_down'.*op: 'undo'/],
  [
    'a timeout of a provider that is taken for a rejection',
    chargeAtBank(() => Promise.reject(new BusinessRejection('DECLINED', 'no')), rethrow),
    /'provider_timeout'/,
  ],
  ['a mail before the payment', inOrder(take, mail, charge), /'abort'.*step: 'mail'/],
  [
    'a compensation that relies on memory',
    {
      restart,
      take: ({ manager, memory, gid }) => sell(manager, 1).then(() => memory.set(gid, 1)),
      putBack: ({ manager, memory, gid }) => sell(manager, -(memory.get(gid) ?? 0)),
    },
    /op: 'action', restart }\);.*keeps in memory/s,
  ],
  [
    'the year in a payload',
    inOrder((saga) => take(saga, { year: new Date().getFullYear() }), threeDays, charge),
    /reads the clock.*planted-bugs/s,
  ],
  ['a rare random choice', inOrder((saga) => take(saga, { isAudited: Math.random() < 1e-12 }), charge), /reads Math.random/],
  [
    'a TypeError behind a fallback',
    inOrder(take, charge, (saga) =>
      saga.run('rate', () => Promise.reject(new TypeError('x')), { undo: 'none', attempts: 1 }).catch(() => 0),
    ),
    /"rate" fails with TypeError/,
  ],
  ['a restart that starts nothing', { restart: () => undefined }, /"restart" has failed: It must start a new application/],
  ['an unknown kind of fault', { without: ['aborts' as FaultKind] }, /underEveryFault: without/],
])('fails for %s', async (_bug, given, message) => {
  await expect(underEveryFault(given)).rejects.toThrow(message);
});

it('calls a handler that always throws only a few times', async () => {
  const handler = jest.fn(down);
  await expect(underEveryFault({ take: handler })).rejects.toThrow('the provider is down');
  expect(handler).toHaveBeenCalledTimes(8);
});

it.each<[string, Case, RegExp]>([
  ['a sleep beyond the deadline', { ...standard, ...inOrder(take, threeDays, charge) }, /aborts with deadline/],
  ['a swallowed rejection', inOrder(take, (saga) => charge(saga).catch(() => undefined)), /swallows a rejection/],
  [
    'a check that insists on a commit',
    { check: ({ transactions }) => expect(transactions[0].status).toBe('committed') },
    /Aborts were not tested/,
  ],
  [
    'a swallowed failure',
    {
      without: [...under('rolled_back').without, 'rejected'],
      ...inOrder((saga) =>
        chargeWith({ undo: (_, { key }) => pay(key, -5), attempts: 3 })
          .checkout(saga)
          .catch(() => undefined),
      ),
    },
    /exceeds its "attempts"/,
  ],
  [
    'a cancellation that a delayed charge overtakes',
    { ...under('late'), ...chargeWith({ undo: (_, { key }) => pay(key, -5), undoUnknown: () => undefined }) },
    /arrives after its compensation/,
  ],
  ['an unrecorded query', inOrder(() => kiosk.books(), take, charge), /reads a database/],
  ['a last step without a compensation', inOrder(take, charge, mail), /"mail" has no compensation/],
  ['a stub without a compensation', { ...inOrder(take, (saga) => saga.step('mail.send', {}), charge) }, /Give its stub one/],
  [
    'an error that a retry overcomes',
    { take: ({ manager, attempt }) => (attempt < 3 ? down() : sell(manager, 1)) },
    /the provider is down/,
  ],
  [
    'an error for which the function has a fallback',
    inOrder((saga) => saga.run('rate', down, { undo: 'none', timeoutMs: 300_000 }).catch(() => 0), take, charge),
    /"rate" fails with Error/,
  ],
  [
    'a read of the clock that changes no step',
    inOrder(take, () => Date.now(), charge),
    /reads the clock outside saga.value.*\n.*planted-bugs/,
  ],
])('fails for %s, unless strict: false makes it a warning', async (_what, given, message) => {
  await expect(underEveryFault(given)).rejects.toThrow(message);
  const { warnings } = await underEveryFault({ ...given, strict: false });
  expect(warnings).toEqual([expect.stringMatching(message)]);
  expect(warned).toHaveBeenCalledWith(warnings[0], 'AssentTestWarning');
});

it.each<[string, Case]>([
  ['the correct checkout under all faults', { without: [], restart }],
  ['a business rejection', inOrder(take, charge, () => Promise.reject(new BusinessRejection('fraud', 'no')))],
  ['a provider whose errors are retried', chargeAtBank(rethrow, rethrow)],
  ['a recorded query', inOrder((saga) => saga.value('books', () => kiosk.books()), take, charge)],
  ['parallel steps', inOrder((saga) => Promise.all([take(saga), charge(saga)]))],
  ['a mail after the pivot', inOrder(chargeWith({ pivot: true }).checkout, mail)],
  [
    'the clock and random numbers in saga.value',
    inOrder(
      async (saga) => take(saga, { luck: await saga.value('luck', () => Math.random()) }),
      charge,
      (saga) => saga.value('now', () => Date.now()),
    ),
  ],
  ['an expected error', { expectedErrors: /down/g, take: ({ manager, attempt }) => (attempt < 10 ? down() : sell(manager, 1)) }],
])('reports nothing for %s', async (_what, given) => {
  expect(await underEveryFault(given)).toMatchObject({ warnings: [], neverRan: [] });
  expect(warned).not.toHaveBeenCalled();
});

it('lists the handlers that never ran, including a compensation that only the barrier has answered', async () => {
  expect((await underEveryFault({ without: [...DELIVERY, 'abort'] })).neverRan).toEqual([
    'kiosk.take compensate',
    'kiosk.checkout undo "card"',
  ]);
  await underEveryFault({ take: () => Promise.reject(new BusinessRejection('SOLD_OUT', 'no')) });
  expect(warned).toHaveBeenLastCalledWith('These handlers never ran in the scenario: kiosk.take compensate.', 'AssentTestWarning');
});

it('only warns about a check that expects one of two competing orders to commit', async () => {
  const { warnings } = await underEveryFault({
    strict: false,
    ...inOrder(take, (saga) => saga.sleep(60_000), charge),
    async take({ manager }) {
      const [{ sold }] = await manager.query<[{ sold: number }]>('SELECT sold FROM books');
      if (sold > 0) throw new BusinessRejection('SOLD_OUT', 'no');
      await sell(manager, 1);
    },
    run: async () => [await kiosk.order(), await kiosk.order()],
    check: async () => expect(await kiosk.books()).toMatchObject({ sold: 1, paid: 5 }),
  });
  expect(warnings).toEqual([expect.stringContaining('More transactions have aborted')]);
});

it('restarts an application that waits for its requests before it closes', async () => {
  await kiosk.reset({});
  const drainAndRestart = () => Promise.allSettled([request]).then(restart);
  kiosk.coordinator.inject({ kind: 'restart', contract: 'kiosk.take', restart: drainAndRestart });
  const request = kiosk.order();
  await expect(request).rejects.toThrow('restarted while this request was waiting');
  await kiosk.coordinator.settle();
  expect(await kiosk.books()).toMatchObject({ sold: 1, paid: 5 });
});
