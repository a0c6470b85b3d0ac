/** Steps and saga functions on data in memory, from which the tests of `meanwhile` build programs with and without isolation bugs. */
import { AssentClient, BusinessRejection, type SagaContext, type TransactionOptions } from '@assent/client';
import { createParticipant } from '@assent/participant/standalone';
import { type FakeCall, type OverlapScenario, TestCoordinator } from '../src/index.js';

const initial = () => ({ stock: 5, reserved: 0, balance: 10, price: 2, status: 'open', rows: [] as Record<string, unknown>[] });
export const data = initial();

export function insist(condition: boolean, code = 'NO'): void {
  if (!condition) throw new BusinessRejection(code, 'It is not possible');
}

export function change(field: 'stock' | 'reserved' | 'balance', by: number): void {
  insist(data[field] + by >= 0, 'TOO_FEW');
  data[field] += by;
}

export const set = (fields: Partial<typeof data>) => void Object.assign(data, fields);

interface Input {
  readonly count: number;
  readonly gid: string;
  /** The data as the forward operation found it. */
  readonly old: typeof data;
}
type Work = (input: Input) => unknown;

/** A stub with a barrier: only an operation that has taken effect is undone. */
function branch(forward: Work, backward?: Work, confirm?: Work) {
  const done = new Map<string, Input>();
  const act = ({ count = 1 }: { count?: number }, { gid, branch: id }: FakeCall) => {
    const input = { count, gid, old: structuredClone(data) };
    const result = forward(input);
    done.set(gid + id, input);
    return result;
  };
  const end = (work: Work | undefined) => (_: object, call: FakeCall) => {
    const input = done.get(call.gid + call.branch);
    if (input !== undefined) work?.(input);
  };
  return { action: act, try: act, compensate: end(backward), cancel: end(backward), confirm: end(confirm) };
}

const take: Work = ({ count }) => change('stock', -count);
const putBack: Work = ({ count }) => change('stock', count);
const charge: Work = ({ count }) => change('balance', -count);
const credit: Work = ({ count }) => change('balance', count);
const reserve: Work = ({ count }) => [change('stock', -count), change('reserved', count)];
const release: Work = (input) => reserve({ ...input, count: -input.count });
const sell: Work = ({ count }) => set({ reserved: data.reserved - count });
const insert: Work = ({ count, gid }) => data.rows.push({ gid, count });
const remove: Work = ({ gid }) => set({ rows: data.rows.filter((row) => row.gid !== gid) });
const book: Work = ({ count }) => data.rows.push({ id: data.rows.length + 1, count });
const open = () => set({ status: 'open' });

const BRANCHES = {
  take: branch(take, putBack),
  takeAndRestore: branch(take, ({ old }) => set({ stock: old.stock })),
  takeUnchecked: branch(({ count }) => set({ stock: data.stock - count }), putBack),
  readStock: branch(() => data.stock),
  writeStock: branch(({ count }) => set({ stock: count })),
  charge: branch(charge, credit),
  chargePrice: branch(
    () => change('balance', -data.price),
    () => change('balance', data.price),
  ),
  credit: branch(credit, charge),
  creditAndOverdraw: branch(credit, ({ count }) => set({ balance: data.balance - count })),
  creditOnConfirm: branch(() => undefined, undefined, credit),
  reserve: branch(reserve, release, sell),
  reserveNothing: branch(
    ({ count }) => insist(data.stock >= count),
    undefined,
    ({ count }) => set({ stock: data.stock - count }),
  ),
  reserveAndReleaseAll: branch(reserve, (input) => release({ ...input, count: data.reserved }), sell),
  reserveAndOverwrite: branch(reserve, release, ({ old, count }) => set({ reserved: 0, stock: old.stock - count })),
  insert: branch(insert, remove),
  insertAndPop: branch(insert, () => data.rows.pop()),
  book: branch(book, (input) => book({ ...input, count: -input.count })),
  requireOpen: branch(() => insist(data.status === 'open')),
  claim: branch(() => [insist(data.status === 'open'), set({ status: 'pending' })], open),
  approve: branch(() => set({ status: 'approved' }), open),
  complete: branch(
    () => set({ status: 'approved' }),
    () => set({ status: 'pending' }),
  ),
  insertAndClear: branch(insert, () => set({ rows: [] })),
  decline: branch(() => insist(false, 'DECLINED')),
};

export type Name = keyof typeof BRANCHES;
type Code = (saga: SagaContext) => Promise<unknown>;
export type Program = Omit<OverlapScenario<unknown>, 'before'>;

const stubs = Object.fromEntries(Object.entries(BRANCHES).map(([name, stub]) => [`market.${name}`, stub]));
export const coordinator = new TestCoordinator(stubs, { handlerTimeoutMs: 60_000 });
export const assent = new AssentClient({ coordinator });
const flows = createParticipant({ name: 'flows', coordinator });
const functions: Code[] = [];
flows.saga('main', ({ index }: { index: number }, saga) => functions[index]!(saga));

export const step = (saga: SagaContext, name: Name, count = 1) => saga.step(`market.${name}`, { count });
/** The payload with which `flows.main` runs this function. */
export const payloadFor = (work: Code) => ({ index: functions.push(work) - 1 });

export function code(work: Code, options: TransactionOptions = {}) {
  const payload = payloadFor(work);
  return () => assent.saga('code', options).code('flows.main', payload).run({ wait: 'final' });
}

export function listed(counts: Partial<Record<Name, number>>, options: TransactionOptions = {}) {
  return () => {
    const saga = assent.saga('listed', options);
    for (const [name, count] of Object.entries(counts)) saga.step(`market.${name}`, { count });
    return saga.run({ wait: 'final' });
  };
}

export function tcc(counts: Partial<Record<Name, number>>) {
  return () => {
    const transaction = assent.tcc('tcc');
    for (const [name, count] of Object.entries(counts)) transaction.branch(`market.${name}`, { count });
    return transaction.run({ wait: 'final' });
  };
}

/** Other suites test these faults. */
export const DELIVERY = ['request_lost', 'response_lost', 'rolled_back', 'duplicate', 'late', 'crash', 'rejected'] as const;

export function withoutState(program: Program) {
  return coordinator.underEveryFault({ before: () => set(initial()), without: DELIVERY, ...program });
}

export const overlap = (program: Program) => withoutState({ state: () => data, ...program });

/** Starts the saga functions for a suite, and captures the warnings. */
export function useMarket(): void {
  beforeAll(() => flows.start());
  beforeEach(() => void jest.spyOn(process, 'emitWarning').mockImplementation().mockClear());
  afterAll(() => flows.stop());
}
