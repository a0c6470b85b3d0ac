/** Transactions that the benchmark begins, as bodies of `POST /v1/transactions`. */
import { payload } from './work.js';

interface Branch {
  readonly id: string;
  readonly contract: string;
}

interface Step extends Branch {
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

/** One branch, whose try and confirm the coordinator calls. */
export function tccOf(contract: string): string {
  return transaction('tcc', [{ id: 'branch', contract }], untilFinal);
}

/** A function of `saga-service.ts`. */
export function serviceSaga(name: string): string {
  return JSON.stringify({ name: 'bench', pattern: 'saga', code: { contract: `sagas.${name}`, payload: branchPayload }, ...untilFinal });
}

/** One listed step after the other. */
export function sagaOf(steps: readonly Step[]): string {
  return JSON.stringify({ name: 'bench', pattern: 'saga', branches: steps, ...untilFinal });
}

/** Two steps at two participants, `stock` and `wallet`; the request does not wait. */
export function unwatchedSaga(policy: string): string {
  const branches = [
    { id: 'stock', contract: 'stock.deduct' },
    { id: 'charge', contract: 'wallet.charge' },
  ];
  return transaction('saga', branches, { policy });
}

/** Rests until its initiator goes on, or until the deadline of the policy. */
export function waitingForInitiator(policy: string): string {
  return JSON.stringify({ name: 'bench', pattern: 'tcc', driver: 'initiator', policy, branches: [] });
}

/** A function at this participant names its steps; the request does not wait. */
export function unwatchedCodeSaga(participant: string, policy: string): string {
  return JSON.stringify({ name: 'bench', pattern: 'saga', policy, code: { contract: `${participant}.next`, payload: branchPayload } });
}
