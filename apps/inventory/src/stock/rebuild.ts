/**
 * Rebuilds the stock from its movement log after a manual edit or a restore, without stopping orders. It adds the difference between the
 * log and the stock rather than overwriting the stock with the log's sum: a concurrent order changes both equally, so the difference stays
 * valid until it is written, whereas the sum would be stale.
 */
import { executeSql, ServiceProblem } from '@assent/service';
import { Controller, HttpCode, Injectable, Post, UseGuards } from '@nestjs/common';
import { LocalTransactions, OperatorGuard } from 'assent/participant';
import type { EntityManager } from 'typeorm';

/** The columns of `stock` that count units. */
export const places = ['available', 'reserved', 'sold', 'inspection', 'written_off'] as const;

type Units = Record<(typeof places)[number], number>;

/** How the stock of a SKU differs from the sum of its movements. */
export interface Drift extends Units {
  readonly sku: string;
  /** True if the SKU has movements but no row in `stock`. */
  readonly isLost: boolean;
}

/** Subtracts each SKU's movements from its stock. Any result other than zero is drift. */
const selectDrift = `SELECT sku, SUM(known) AS known, ${places.map((place) => `SUM(${place}) AS ${place}`).join(', ')}
  FROM (SELECT sku, 1 AS known, ${places.join(', ')} FROM stock
    UNION ALL SELECT sku, 0, ${places.map((place) => `-SUM(${place})`).join(', ')} FROM stock_movement GROUP BY sku) AS books
  WHERE sku > ? GROUP BY sku HAVING SUM(known) = 0 OR ${places.map((place) => `SUM(${place}) <> 0`).join(' OR ')} ORDER BY sku LIMIT ?`;

/** Returns up to `limit` SKUs after `afterSku` whose stock differs from their movements, read from one snapshot. */
export async function readDrift(manager: EntityManager, afterSku: string, limit: number): Promise<readonly Drift[]> {
  const rows = await manager.query<({ sku: string; known: number | string } & Record<keyof Units, number | string>)[]>(selectDrift, [
    afterSku,
    limit,
  ]);
  return rows.map(({ sku, known, ...units }) => {
    const numbers = Object.fromEntries(places.map((place) => [place, Number(units[place])])) as Units;
    return { sku, isLost: Number(known) === 0, ...numbers };
  });
}

/** True if the SKU was ever stocked. It looks up the SKU's opening movement by primary key. */
export async function hasMovements(manager: EntityManager, sku: string): Promise<boolean> {
  return (await manager.query<object[]>("SELECT sku FROM stock_movement WHERE gid = 'opening' AND branch = ?", [sku])).length > 0;
}

/** Builds the error for a SKU without a row in `stock`. The advice depends on whether the row was lost or never existed. */
export async function missingSku(manager: EntityManager, sku: string): Promise<ServiceProblem> {
  if (await hasMovements(manager, sku)) return lostSku(404, sku);
  return new ServiceProblem(404, 'unknown_sku', `There is no SKU "${sku}". Stock it by PUT /stock/${sku}.`);
}

export function lostSku(status: 404 | 409, sku: string): ServiceProblem {
  const detail = `The SKU "${sku}" has movements, but its row of the stock is lost. Restore it by POST /stock/rebuild.`;
  return new ServiceProblem(status, status === 404 ? 'unknown_sku' : 'stock_row_lost', detail);
}

/** Applies a correction. It matches no row if a count would become negative. */
const addUnits = `UPDATE stock SET ${places.map((place) => `${place} = ${place} + ?`).join(', ')}
  WHERE sku = ? AND ${places.map((place) => `${place} + ? >= 0`).join(' AND ')}`;

const insertUnits = `INSERT INTO stock (sku, ${places.join(', ')}) VALUES (?, ?, ?, ?, ?, ?)`;

/** The number of SKUs to correct per local transaction. It is limited because orders for these SKUs wait until the commit. */
const BATCH = 100;
const MAX_BATCHES = 100;

/** The number of units that were added to each stock column of a SKU. */
export type Correction = Partial<Units> & { readonly sku: string };

interface Rebuilt {
  readonly changed: readonly Correction[];
  /** The corrections that were skipped because a count would have become negative. */
  readonly belowZero: readonly Correction[];
  /** True if more SKUs may need correcting, in which case the caller should repeat the request. */
  readonly isCut: boolean;
}

@Injectable()
export class StockRebuild {
  constructor(private readonly transactions: LocalTransactions) {}

  async run(): Promise<Rebuilt> {
    const changed: Correction[] = [];
    const belowZero: Correction[] = [];
    let afterSku = '';
    for (let batch = 0; batch < MAX_BATCHES; batch += 1) {
      const corrected = await this.transactions.run((manager) => this.correctSome(manager, afterSku), { retry: true });
      for (const { isDone, correction } of corrected) (isDone ? changed : belowZero).push(correction);
      if (corrected.length < BATCH) return { changed, belowZero, isCut: false };
      afterSku = corrected.at(-1)?.correction.sku ?? afterSku;
    }
    return { changed, belowZero, isCut: true };
  }

  private async correctSome(manager: EntityManager, afterSku: string): Promise<{ isDone: boolean; correction: Correction }[]> {
    // This row lock serializes rebuilds. A concurrent rebuild would otherwise find the same differences and apply them twice.
    await executeSql(manager, 'UPDATE stock_rebuild SET rebuilt_at = ? WHERE id = 1', [Date.now()]);
    const corrected = [];
    for (const { sku, isLost, ...drift } of await readDrift(manager, afterSku, BATCH)) {
      const units = places.map((place) => 0 - drift[place]);
      const isDone = isLost ? await insert(manager, sku, units) : (await executeSql(manager, addUnits, [...units, sku, ...units])) === 1;
      const added = places.map((place, index) => [place, units[index]] as const).filter(([, by]) => by !== 0);
      corrected.push({ isDone, correction: { sku, ...Object.fromEntries(added) } });
    }
    return corrected;
  }
}

async function insert(manager: EntityManager, sku: string, units: readonly number[]): Promise<boolean> {
  if (units.some((count) => count < 0)) return false;
  await executeSql(manager, insertUnits, [sku, ...units]);
  return true;
}

@Controller('stock/rebuild')
@UseGuards(OperatorGuard)
export class RebuildController {
  constructor(private readonly rebuild: StockRebuild) {}

  /** Rebuilds the stock. It records no movement, and is safe to repeat. */
  @Post()
  @HttpCode(200)
  run(): Promise<Rebuilt> {
    return this.rebuild.run();
  }
}
