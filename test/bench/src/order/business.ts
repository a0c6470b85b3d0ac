/** The tables and the business SQL of the order's three services, which are the same under every coordinator. */
import { setTimeout as pause } from 'node:timers/promises';
import { Column, Entity, type EntityManager, MoreThanOrEqual, PrimaryColumn } from 'typeorm';
import { z } from 'zod';
import { Cart } from '../cart/forms.js';

export const roles = ['order', 'inventory', 'payment'] as const;
export type Role = (typeof roles)[number];

/** With `cart`, the inventory takes its lines in place of `sku`. */
export const Order = z.object({ id: z.string(), sku: z.string(), account: z.string(), cents: z.int().positive(), cart: Cart.optional() });
export type Order = z.infer<typeof Order>;

/** The payload of a long saga, each of whose steps takes one unit in the inventory service. */
export type LongOrder = Order & { readonly steps: number };

/** A try holds the row of this article for `SLOW_MS`. */
export const SLOW_SKU = 'slow';
const SLOW_MS = 400;

export type Op = 'try' | 'confirm' | 'cancel' | 'action' | 'compensate';
/** Resolves to `false` if the order is declined. */
type Operation = (manager: EntityManager, order: Order) => Promise<unknown>;
type Operations = Readonly<Record<Op, Operation>>;

@Entity('purchase')
export class Purchase {
  @PrimaryColumn('varchar') id: string;
  @Column('varchar') sku: string;
  @Column('varchar') account: string;
  @Column('int') cents: number;
  @Column('varchar') status: string;
}

/** The units of an article, or the cents of an account. */
@Entity('balance')
export class Balance {
  @PrimaryColumn('varchar') id: string;
  @Column('int') available: number;
  @Column('int') held: number;
  @Column('int') spent: number;
}

type Place = 'available' | 'held' | 'spent';

/** The row and the amount that an order takes in inventory or in payment. */
export function shareOf(role: Role, { sku, account, cents }: Order): { readonly id: string; readonly amount: number } {
  return role === 'inventory' ? { id: sku, amount: 1 } : { id: account, amount: cents };
}

/** Takes the rows of a cart in order, or two carts would deadlock. */
function forEachLine(operation: Operation): Operation {
  return async (manager, order) => {
    if (order.cart === undefined) return operation(manager, order);
    for (const sku of order.cart.skus.toSorted()) if ((await operation(manager, { ...order, sku })) === false) return false;
    return true;
  };
}

function balanceOperations(role: Role): Operations {
  const moving = (from: Place, to: Place): Operation => {
    const move: Operation = async (manager, order) => {
      const { id, amount } = shareOf(role, order);
      const changes = { [from]: () => `${from} - ${amount}`, [to]: () => `${to} + ${amount}` };
      const { affected } = await manager.update(Balance, { id, [from]: MoreThanOrEqual(amount) }, changes);
      if (id === SLOW_SKU && from === 'available') await pause(SLOW_MS);
      return affected === 1;
    };
    return role === 'inventory' ? forEachLine(move) : move;
  };
  return {
    try: moving('available', 'held'),
    confirm: moving('held', 'spent'),
    cancel: moving('held', 'available'),
    action: moving('available', 'spent'),
    compensate: moving('spent', 'available'),
  };
}

const cancel: Operation = (manager, { id }) => manager.update(Purchase, { id }, { status: 'cancelled' });

export const operations: Readonly<Record<Role, Operations>> = {
  order: {
    try: (manager, order) => manager.insert(Purchase, { ...order, status: 'pending' }),
    confirm: (manager, { id }) => manager.update(Purchase, { id }, { status: 'placed' }),
    cancel,
    action: (manager, order) => manager.insert(Purchase, { ...order, status: 'placed' }),
    compensate: cancel,
  },
  inventory: balanceOperations('inventory'),
  payment: balanceOperations('payment'),
};

export const entities = { order: [Purchase], inventory: [Balance], payment: [Balance] };
