/**
 * Decides whether an order's current state allows a payment, return or cancellation, and gives the reason (an "objection") if not. It also
 * counts returned units, so that no unit is returned twice. These checks run before a transaction starts, and again in its steps.
 */
import { executeSql } from '@assent/service';
import type { EntityManager } from 'typeorm';
import type { Order, OrderLine } from '../orders/order.js';

export interface Objection {
  readonly code: string;
  readonly message: string;
}

/** The objection to paying for an expired order. It is also stored in the order as the reason for its cancellation. */
export const orderExpired: Objection = { code: 'ORDER_EXPIRED', message: 'the order was not paid in time' };

const undecided: Objection = { code: 'ORDER_UNDECIDED', message: 'the order is still being placed; try again in a moment' };
const cancelled: Objection = { code: 'ORDER_CANCELLED', message: 'the order is cancelled' };
const refused: Objection = { code: 'ORDER_REFUSED', message: 'the order was refused' };
const paymentUnderWay: Objection = { code: 'PAYMENT_UNDER_WAY', message: 'another payment of this order is under way' };

/** Returns why the order cannot be paid, or `null` if it can. */
export function objectionToPayment({ status, refusalCode }: Pick<Order, 'status' | 'refusalCode'>): Objection | null {
  switch (status) {
    case 'awaiting_payment':
      return null;
    case 'placed':
      return undecided;
    case 'paying':
      return paymentUnderWay;
    case 'confirmed':
      return { code: 'ALREADY_PAID', message: 'the order is paid' };
    case 'cancelled':
      return refusalCode === orderExpired.code ? orderExpired : cancelled;
    case 'refused':
      return refused;
  }
}

/** Returns why the order's status rules out a return, or `null` if it allows one. It does not check how many units are left. */
export function objectionToReturn({ status }: Pick<Order, 'status'>): Objection | null {
  if (status === 'confirmed') return null;
  return { code: 'NOT_CONFIRMED', message: `only sold goods can be returned, and the order is ${status.replaceAll('_', ' ')}` };
}

/**
 * Returns why the order cannot be cancelled, or `null` if it already is. Do not call it for unpaid or confirmed orders, which can always be
 * cancelled.
 */
export function objectionToCancel({ status }: Pick<Order, 'status'>): Objection | null {
  if (status === 'paying') return paymentUnderWay;
  if (status === 'placed') return undecided;
  return status === 'refused' ? refused : null;
}

/**
 * Adds `lines` to the order's count of returned units, which includes returns in progress. If too few units are left, returns an objection,
 * and the caller must roll back the local transaction.
 */
export async function addReturned(manager: EntityManager, order: Order, lines: readonly OrderLine[]): Promise<Objection | null> {
  const returned = await returnedUnits(manager, order.id);
  if (returned.size === 0) await insertLines(manager, order);
  for (const [sku, quantity] of unitsOf(lines)) {
    const changed = await executeSql(manager, `${changeReturned} AND returned + ? <= quantity`, [quantity, order.id, sku, quantity]);
    if (changed > 0) continue;
    const ordered = unitsOf(order.lines).get(sku) ?? 0;
    const left = ordered - (returned.get(sku) ?? 0);
    return { code: 'RETURN_TOO_LARGE', message: `${left} of ${ordered} units of ${sku} can be returned, requested ${quantity}` };
  }
  return null;
}

/** Undoes `addReturned` for a return that was aborted. */
export async function subtractReturned(manager: EntityManager, orderId: string, lines: readonly OrderLine[]): Promise<void> {
  for (const [sku, quantity] of unitsOf(lines)) await executeSql(manager, changeReturned, [-quantity, orderId, sku]);
}

/** The lines of an order without the units that were returned. */
export async function unitsLeft(manager: EntityManager, order: Order): Promise<OrderLine[]> {
  const returned = await returnedUnits(manager, order.id);
  return order.lines.flatMap(({ sku, quantity }) => {
    const taken = Math.min(quantity, returned.get(sku) ?? 0);
    returned.set(sku, (returned.get(sku) ?? 0) - taken);
    return taken === quantity ? [] : [{ sku, quantity: quantity - taken }];
  });
}

const changeReturned = 'UPDATE returned_line SET returned = returned + ? WHERE order_id = ? AND sku = ?';

async function returnedUnits(manager: EntityManager, orderId: string): Promise<Map<string, number>> {
  const rows = await manager.query<{ sku: string; returned: number }[]>('SELECT sku, returned FROM returned_line WHERE order_id = ?', [
    orderId,
  ]);
  return new Map(rows.map(({ sku, returned }) => [sku, returned]));
}

async function insertLines(manager: EntityManager, { id, lines }: Order): Promise<void> {
  const rows = [...unitsOf(lines)].map(([sku, quantity]) => [id, sku, quantity]);
  const values = rows.map(() => '(?, ?, ?, 0)').join(', ');
  await manager.query(`INSERT INTO returned_line (order_id, sku, quantity, returned) VALUES ${values}`, rows.flat());
}

/** Sums the quantities by SKU, because an order may have several lines with the same SKU. Sorted lines cannot deadlock. */
function unitsOf(lines: readonly OrderLine[]): Map<string, number> {
  const units = new Map<string, number>();
  for (const { sku, quantity } of lines.toSorted((a, b) => a.sku.localeCompare(b.sku))) units.set(sku, (units.get(sku) ?? 0) + quantity);
  return units;
}
