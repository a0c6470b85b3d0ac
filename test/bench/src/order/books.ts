/** The orders that a benchmark places, and the check that the three databases show exactly those. */
import { randomUUID } from 'node:crypto';
import { isDeepStrictEqual } from 'node:util';
import { until } from '../../../support/until.js';
import type { Database } from '../ground.js';
import type { Order, Role } from './business.js';

/** So many articles and accounts that concurrent orders do not wait for one another's rows. */
const ROWS = 1_000;
const OPENING_BALANCE = 1_000_000;
const PRICE = 100;

export class Books {
  private started = 0;
  private committed = 0;

  constructor(private readonly databases: Readonly<Record<Role, Database>>) {}

  /** Adds the articles and accounts, unless they exist. */
  async open(): Promise<void> {
    const rows = Array.from({ length: ROWS }, (_, id) => `('${id}', ${OPENING_BALANCE}, 0, 0)`);
    for (const { connection } of [this.databases.inventory, this.databases.payment])
      await connection.query(`INSERT IGNORE INTO balance (id, available, held, spent) VALUES ${rows.join(', ')}`);
  }

  /** Counts the next order as committed if `place` succeeds. */
  async enter(place: (order: Order) => Promise<void>): Promise<void> {
    this.started += 1;
    const row = String(this.started % ROWS);
    await place({ id: randomUUID(), sku: row, account: row, cents: PRICE });
    this.committed += 1;
  }

  /** An order that the last service declines, so that the other two must undo it. */
  unaffordableOrder(): Order {
    return { id: randomUUID(), sku: '0', account: '0', cents: OPENING_BALANCE + 1 };
  }

  /** Throws unless every committed order has taken effect once in each service, and nothing is still reserved. */
  async check(): Promise<void> {
    const [found, expected] = [await this.read(), this.expected()];
    if (!isDeepStrictEqual(found, expected))
      throw new Error(`the books show ${JSON.stringify(found)} instead of ${JSON.stringify(expected)}`);
  }

  /** The response to an aborted order does not wait for its cancellations. */
  untilUndone(): Promise<void> {
    return until('the aborted orders are undone', async () => isDeepStrictEqual(await this.read(), this.expected()), {
      everyMs: 50,
      withinMs: 60_000,
    });
  }

  private expected(): Record<Role, object> {
    const orders = this.committed;
    const balance = (spent: number) => ({ available: ROWS * OPENING_BALANCE - spent, held: 0, spent });
    return { order: { placed: orders, pending: 0 }, inventory: balance(orders), payment: balance(orders * PRICE) };
  }

  private async read(): Promise<Record<Role, object>> {
    const balance = 'SELECT SUM(available) AS available, SUM(held) AS held, SUM(spent) AS spent FROM balance';
    return {
      order: await this.sums('order', "SELECT SUM(status = 'placed') AS placed, SUM(status = 'pending') AS pending FROM purchase"),
      inventory: await this.sums('inventory', balance),
      payment: await this.sums('payment', balance),
    };
  }

  private async sums(role: Role, sql: string): Promise<object> {
    const [[row = {}]] = await this.databases[role].connection.query(sql);
    return Object.fromEntries(Object.entries(row).map(([name, sum]) => [name, Number(sum)]));
  }
}
