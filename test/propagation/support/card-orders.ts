/** Places orders at a payment service through its coordinator, and waits for their states. */
import type { TransactionResult } from '@assent/client';
import { until } from '../../support/until.js';
import type { Charge } from './card-provider.js';
import type { PaymentService } from './payment-service.js';

type Shop = Pick<PaymentService, 'name' | 'assent'> & { readonly policy?: string };

/** `debit` is a step of a saga, and the others are TCC branches. */
export type Contract = 'card' | 'debit' | 'voucher';

/** Starts an order whose branches run concurrently and whose deadline judges no machine, and returns its gid. */
export async function place(shop: Shop, contracts: readonly Contract[], card: Charge['card'] = 'good'): Promise<string> {
  const { name, assent, policy = 'standard' } = shop;
  const branches = contracts.map((contract, index) => ({ id: `b${index}`, contract: `${name}.${contract}`, payload: { card }, after: [] }));
  const pattern = contracts.includes('debit') ? 'saga' : 'tcc';
  const { gid } = await assent.begin({ name: `order-${card}`, pattern, policy, deadlineMs: 240_000, branches });
  return gid;
}

export function times<Value>(count: number, start: () => Promise<Value>): Promise<Value[]> {
  return Promise.all(Array.from({ length: count }, start));
}

/** Waits until each rollback of the order needs an operator, and returns their problems. */
export async function untilParked({ assent }: Shop, gid: string) {
  let branches: TransactionResult['branches'] = [];
  const isParked = async () => {
    ({ branches } = (await assent.get(gid))!);
    return branches.every(({ attention }) => attention === 'parked');
  };
  await until('the order is parked', isParked, { details: () => JSON.stringify(branches) });
  return branches.map(({ end }) => end?.problem);
}

/** Waits for the end of the orders, and returns their distinct statuses. */
export async function endsOf({ assent }: Shop, gids: readonly string[]): Promise<string[]> {
  const statuses = new Set<string>();
  for (const gid of gids) statuses.add((await assent.wait(gid, 'final', 180_000)).status);
  return [...statuses];
}
