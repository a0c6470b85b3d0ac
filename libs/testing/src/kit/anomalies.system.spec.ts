/** `meanwhile` and `state` on the classic anomalies of sagas and TCC, and on the programs that avoid them. */
import { randomUUID } from 'node:crypto';
import { type SagaContext, StepRefusedError } from '@assent/client';
import { itInMatrix } from '../../../../test/support/databases.js';
import {
  assent,
  change,
  code,
  data,
  insist,
  listed,
  overlap,
  type Program,
  payloadFor,
  set,
  step,
  tcc,
  useMarket,
} from '../../test/market.js';

useMarket();

const restock = () => change('stock', 5);
const buyAll = () => change('stock', -5);
const spend = () => change('balance', -12);
const cancel = () => [insist(data.status === 'open'), set({ status: 'cancelled' })];
const twice = (run: () => unknown) => ({ run, meanwhile: run });
const audit = () => data.rows.push({ total: data.stock + data.balance });
const [restoring, taking] = (['takeAndRestore', 'take'] as const).map((name) => payloadFor((saga) => step(saga, name)));

async function checkThenTake(saga: SagaContext) {
  insist((await saga.value('stock', () => data.stock)) >= 4);
  await step(saga, 'takeUnchecked', 4);
}

async function readThenWrite(saga: SagaContext) {
  await step(saga, 'writeStock', Number(await step(saga, 'readStock')) - 1);
}

/** Keeps an order with the outcome of its transaction. */
const recorded = (start: ReturnType<typeof listed>) => async () => {
  const { status, rejection } = await start();
  data.rows.push({ id: randomUUID(), at: new Date(), status, ...(rejection?.code === 'TOO_FEW' && { isSoldOut: true }) });
};

/** Reserves, waits for a payment that takes a while, and charges. */
const reserving = (name: string) => async (saga: SagaContext) => {
  await saga.try(`market.${name}`, { count: 4 });
  await saga.sleep(500);
  await saga.step('market.charge', {}, { pivot: true });
};

const initiated = (name: string) => () => assent.globalTransaction('order', (tx) => tx.try(`market.${name}`, { count: 4 }));
const reservingChild = payloadFor((saga) => saga.try('market.reserve', { count: 4 }));
const successor = payloadFor(checkThenTake);

const BUGS: Record<string, Program> = {
  'a compensation that restores an old value': { run: listed({ takeAndRestore: 2, charge: 1 }), meanwhile: restock },
  'such a compensation after a rejection': { run: listed({ takeAndRestore: 2, decline: 1 }), meanwhile: restock },
  'such a compensation in the other request': { run: listed({ take: 1 }), meanwhile: listed({ takeAndRestore: 2 }) },
  'such a compensation in a child': { run: code((saga) => saga.child('flows.main', restoring!)), meanwhile: restock },
  'such a compensation in an inline step': {
    run: code((saga) => saga.run('take', () => data.stock--, { undo: (stock) => set({ stock }) })),
    meanwhile: restock,
  },
  'a refund at the current price': { run: listed({ chargePrice: 1 }), meanwhile: () => set({ price: 3 }) },
  'a compensation that deletes the latest row': { run: listed({ insertAndPop: 1 }), meanwhile: listed({ insert: 2 }) },
  'a compensation that reopens what was blocked': { run: listed({ claim: 1 }), meanwhile: () => set({ status: 'blocked' }) },
  'a compensation that revokes what both have granted': twice(listed({ approve: 1 })),
  'a compensation that deletes the rows of others': { run: listed({ insertAndClear: 1 }), meanwhile: audit },
  'a semantic lock that is released twice': { run: listed({ claim: 1, approve: 1 }), meanwhile: cancel },
  'a stale check in a value': { run: code(checkThenTake), meanwhile: buyAll },
  'a stale check in a successor': { run: code(async (saga) => saga.continueWith(successor)), meanwhile: buyAll },
  'a stale check before the lock is taken': twice(() => {
    insist(data.stock >= 4);
    return listed({ takeUnchecked: 4 }, { lock: 'tea' })();
  }),
  'a lock that the other request does not take': { run: code(checkThenTake, { lock: 'tea' }), meanwhile: code(checkThenTake) },
  'an approval that overwrites a cancellation': { run: listed({ requireOpen: 1, charge: 1, approve: 1 }), meanwhile: cancel },
  'a lost update': twice(code(readThenWrite)),
  'a price that is read twice': {
    run: code(async (saga) => {
      await saga.run('charge', () => change('balance', -data.price), { pivot: true });
      await step(saga, 'insert', await saga.value('price', () => data.price));
    }),
    meanwhile: () => set({ price: 3 }),
  },
  'a phantom': twice(
    code(async (saga) => {
      if ((await saga.value('rows', () => data.rows.length)) === 0) await step(saga, 'insert');
    }),
  ),
  'write skew': {
    run: code(async (saga) => [insist(await saga.value('covered', () => data.stock > 0)), await step(saga, 'charge', 10)]),
    meanwhile: () => [insist(data.balance > 0), buyAll()],
  },
  'spending a credit that is taken back': { run: listed({ creditAndOverdraw: 5, take: 1 }), meanwhile: spend },
  'a compensation that is rejected, because the credit is spent': { run: listed({ credit: 5, take: 1 }), meanwhile: spend },
  'a total of half a transfer': { run: listed({ take: 2, creditAndOverdraw: 2 }), meanwhile: audit },
  'a swallowed rejection': {
    run: code(async (saga) => {
      insist(await saga.value('inStock', () => data.stock > 0));
      await step(saga, 'take').catch(() => undefined);
      await step(saga, 'charge');
    }),
    meanwhile: buyAll,
  },
  'a reader that relies on the order of parallel steps': {
    run: code((saga) => Promise.all([step(saga, 'take'), step(saga, 'approve')])),
    meanwhile: () => data.rows.push({ isUnbacked: data.status === 'approved' && data.stock === 5 }),
  },
  'a try that reserves nothing': twice(tcc({ reserveNothing: 4 })),
  'such a try in a saga': { run: code(reserving('reserveNothing')), meanwhile: buyAll },
  'such a try of an initiator': twice(initiated('reserveNothing')),
  'a cancel that releases all reservations': twice(tcc({ reserveAndReleaseAll: 2 })),
  'a confirm that writes what its try has read': { run: tcc({ reserveAndOverwrite: 2 }), meanwhile: restock },
};

const CORRECT: Record<string, Program> = {
  increments: { run: listed({ take: 2, charge: 1 }), meanwhile: restock },
  'increments after a rejection': { run: listed({ take: 2, decline: 1 }), meanwhile: restock },
  'increments in a child': { run: code((saga) => saga.child('flows.main', taking!)), meanwhile: buyAll },
  'increments in an inline step': { run: code((saga) => saga.run('add', restock, { undo: buyAll })), meanwhile: restock },
  'parallel steps': { run: code((saga) => Promise.all([step(saga, 'take'), step(saga, 'charge')])), meanwhile: buyAll },
  'fractions that are added in another order': { run: listed({ charge: 0.1, credit: 0.7 }), meanwhile: () => change('balance', -9.3) },
  'two orders for the last items': twice(listed({ charge: 1, take: 4 })),
  'orders that record their rejection': twice(recorded(listed({ take: 4, charge: 1 }))),
  'rows with generated ids': { run: listed({ insert: 1, take: 1 }), meanwhile: listed({ insert: 2 }) },
  'a ledger with numbered rows': twice(listed({ book: 1, take: 4 })),
  'a status as a semantic lock': { run: listed({ claim: 1, charge: 1, complete: 1 }), meanwhile: cancel },
  'a lock around a check': twice(code(checkThenTake, { lock: 'tea' })),
  'a lock around a restoring compensation': twice(listed({ takeAndRestore: 2, charge: 1 }, { lock: 'tea' })),
  'a lock that rejects': twice(recorded(listed({ takeAndRestore: 2 }, { lock: { name: 'tea', ifHeld: 'reject' } }))),
  'an abort that leaves traces only after the other request': {
    run: code(async (saga) => step(saga, (await saga.value('stock', () => data.stock)) > 5 ? 'book' : 'charge')),
    meanwhile: restock,
  },
  'a price that is read once': {
    run: code(async (saga) => {
      const price = await saga.value('price', () => data.price);
      await step(saga, 'charge', price);
      await saga.sleep(2_000);
      await step(saga, 'insert', price);
    }),
    meanwhile: () => set({ price: 3 }),
  },
  'requests that do not wait': twice(() => assent.saga('order').step('market.take', { count: 4 }).run()),
  'a reservation in a saga': { run: code(reserving('reserve')), meanwhile: buyAll },
  'reservations in children': twice(code((saga) => saga.child('flows.main', reservingChild))),
  'reservations of initiators': twice(initiated('reserve')),
  reservations: twice(tcc({ reserve: 4, charge: 1 })),
  'a credit that waits for the confirm': { run: tcc({ creditOnConfirm: 5, reserve: 1 }), meanwhile: spend },
};

const DOUBTFUL: Record<string, Program> = {
  'has changed nothing': { run: listed({ take: 1 }), meanwhile: () => data.stock === 5 && buyAll() },
  'as if a refused request had succeeded': {
    run: listed({ requireOpen: 1, claim: 1 }),
    meanwhile: () => [insist(data.status !== 'open'), set({ price: 3 })],
    state: () => data.price,
  },
  'its saga went on': {
    run: listed({ take: 5 }),
    meanwhile: code((saga) => step(saga, 'take').catch((error: unknown) => error instanceof StepRefusedError && step(saga, 'charge'))),
  },
};

/** Each of these needs a rule of the kit that no other test covers. The others run only in the matrix. */
const ESSENTIAL =
  /other request$|inline|both have|swallowed|is spent|order of parallel|releases all|in a saga|record their|lock that rejects|lock is taken|fractions/;
const itFor = (name: string) => (ESSENTIAL.test(name) ? it : itInMatrix);

for (const [name, program] of Object.entries(BUGS)) {
  itFor(name)(`finds ${name}`, () => expect(overlap(program)).rejects.toThrow('To repeat this run'));
}

for (const [name, program] of Object.entries(CORRECT)) {
  itFor(name)(`accepts ${name}`, async () => expect((await overlap(program)).warnings).toEqual([]));
}

it.each(Object.entries(DOUBTFUL))('only warns with "%s" if it is not strict', async (text, program) => {
  expect((await overlap({ ...program, strict: false })).warnings).toEqual([expect.stringContaining(text)]);
});

it('fails a scenario with such a warning', async () => {
  await expect(overlap(DOUBTFUL['has changed nothing']!)).rejects.toThrow('has changed nothing');
});
