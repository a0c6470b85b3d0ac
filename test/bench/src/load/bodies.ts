/** Transactions that the benchmark begins, as bodies of `POST /v1/transactions`. */
import { payload } from './work.js';

interface Branch {
  readonly id: string;
  readonly contract: string;
}

export interface Step extends Branch {
  readonly payload: object;
}

/** Longer than anything takes that is measured: a wait that runs out is a failure. */
const TIMEOUT_MS = 10_000;
const branchPayload = JSON.parse(payload) as object;

function transaction(pattern: 'saga' | 'tcc', branches: readonly Branch[], rest: object): string {
  return JSON.stringify({ name: 'bench', pattern, branches: branches.map((branch) => ({ ...branch, payload: branchPayload })), ...rest });
}

const untilFinal = { wait: 'final', timeoutMs: TIMEOUT_MS };
const deduct = { id: 'stock', contract: 'noop.deduct' };
const charge = { id: 'charge', contract: 'noop.charge' };

/** Two steps, one after the other: two calls. */
export const twoStepSaga = transaction('saga', [deduct, charge], untilFinal);

/** The same steps, named by a function: three calls more. */
export const codeSaga = sagaOf(
  [deduct, charge].map((branch) => ({ ...branch, payload: branchPayload })),
  'code',
);

/** A function of `saga-service.ts`. */
export function serviceSaga(name: string): string {
  return JSON.stringify({ name: 'bench', pattern: 'saga', code: { contract: `sagas.${name}`, payload: branchPayload }, ...untilFinal });
}

/** One step after the other, listed at the begin or named by a function. */
export function sagaOf(steps: readonly Step[], by: 'list' | 'code'): string {
  const named = by === 'list' ? { branches: steps } : { code: { contract: 'noop.inTurn', payload: { steps } } };
  return JSON.stringify({ name: 'bench', pattern: 'saga', ...named, ...untilFinal });
}

/** The same over NATS. */
export const natsSaga = transaction(
  'saga',
  [
    { id: 'stock', contract: 'natsnoop.deduct' },
    { id: 'charge', contract: 'natsnoop.charge' },
  ],
  untilFinal,
);

/** One step, at a participant that never responds; the request does not wait. */
export const sagaThatHangs = transaction('saga', [{ id: 'stuck', contract: 'hanging.wait' }], {});

/** Two branches side by side: two tries, two confirms. */
export const twoBranchTcc = transaction(
  'tcc',
  [
    { id: 'stock', contract: 'noop.reserve' },
    { id: 'charge', contract: 'noop.freeze' },
  ],
  untilFinal,
);

/** The second step is refused and the first is undone: three calls. */
export const refusedSaga = transaction('saga', [deduct, { id: 'charge', contract: 'refuser.charge' }], untilFinal);

/** Two steps at two participants, `stock` and `wallet`; the request does not wait. */
export function unwatchedSaga(policy: string): string {
  const branches = [
    { id: 'stock', contract: 'stock.deduct' },
    { id: 'charge', contract: 'wallet.charge' },
  ];
  return transaction('saga', branches, { policy });
}

/** A saga or a TCC of this many branches at one participant that answers as it is told. */
export function mixedTransaction(pattern: 'saga' | 'tcc', count: number, policy: string): string {
  const branches = Array.from({ length: count }, (_, index) => ({ id: `b${index}`, contract: `hotel.part${index}` }));
  return transaction(pattern, branches, { policy, wait: 'final', timeoutMs: 60_000 });
}

/** One step that calls this contract. */
export function oneStepSaga(contract: string, rest: object): string {
  return transaction('saga', [{ id: 'step', contract }], rest);
}

/** Rests until its initiator goes on, or until the deadline of the policy. */
export function waitingForInitiator(policy: string): string {
  return JSON.stringify({ name: 'bench', pattern: 'tcc', driver: 'initiator', policy, branches: [] });
}

/** A function at this participant names its steps; the request does not wait. */
export function unwatchedCodeSaga(participant: string, policy: string): string {
  return JSON.stringify({ name: 'bench', pattern: 'saga', policy, code: { contract: `${participant}.next`, payload: branchPayload } });
}
