/** Builds the transaction for a playground order. One branch takes the goods, the other takes the money, and each can be made to fail. */

/** The selectable behaviours of a branch, with their labels. The keys match the participant in `apps/coordinator/src/playground`. */
export const faults = {
  none: 'succeeds',
  refuse: 'rejects the order',
  timeout: 'commits, but responds too late',
  crash: 'commits, but crashes before it responds',
} as const;

export type Fault = keyof typeof faults;

/** The branches, in the order in which a saga runs them. */
export const branches = ['goods', 'payment'] as const;

export type BranchId = (typeof branches)[number];

/** The price of one unit, in minor units of money. */
export const PRICE = 100;

export interface Order {
  readonly pattern: 'saga' | 'tcc';
  readonly pieces: number;
  readonly faults: Readonly<Record<BranchId, Fault>>;
}

/** Builds the body of `POST /v1/transactions` for an order. */
export function bodyOf({ pattern, pieces, faults: chosen }: Order): object {
  const contract = pattern === 'saga' ? 'playground.take' : 'playground.reserve';
  const amounts = { goods: { of: 'stock', amount: pieces }, payment: { of: 'money', amount: pieces * PRICE } };
  return {
    name: 'playground',
    pattern,
    // Under the default policy of sagas, the user would watch a late response for 30 seconds.
    policy: 'standard',
    branches: branches.map((id) => ({ id, contract, payload: { ...amounts[id], fault: chosen[id] } })),
  };
}
