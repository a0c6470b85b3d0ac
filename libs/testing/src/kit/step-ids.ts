/** Recognizes a step in another run of its scenario, although its id may be generated, as in `pay-${order.id}` (docs/guides/testing.md#inject-one-fault). */
import type { FakeCall } from '../fake/fake-branch.js';

type Step = Pick<FakeCall, 'contract' | 'branch'>;
type Log = readonly { readonly call: Step }[];

/** The ids under which a run has called a contract, in the order of their first calls. */
export function idsIn(log: Log, contract: string): string[] {
  return [...new Set(log.filter(({ call }) => call.contract === contract).map(({ call }) => call.branch))];
}

/** Returns the id among `others` for one of `ids`: the same id, or else a new one at the same position. */
export function counterpartOf(id: string, ids: readonly string[], others: readonly string[]): string | undefined {
  if (others.includes(id)) return id;
  const other = others[ids.indexOf(id)];
  return other === undefined || ids.includes(other) ? undefined : other;
}

/** Returns the id that the first of `logs` has for a step of `log`. A fallback keeps its own, because it replaces no generated id. */
export function firstIdOf({ contract, branch }: Step, log: Log, [first = [], ...later]: readonly Log[]): string {
  const id = counterpartOf(branch, idsIn(log, contract), idsIn(first, contract)) ?? branch;
  return id === branch || later.some((other) => idsIn(other, contract).includes(id)) ? branch : id;
}
