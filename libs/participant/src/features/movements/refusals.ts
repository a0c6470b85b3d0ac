/** Determines why a row does not permit a change, and builds the error. Only forward ops are rejected; other ops fail and are retried. */
import { BusinessRejection } from '../../core/barrier/index.js';
import { ProblemError } from '../../core/problems.js';
import { driverErrorOf } from '../../core/sql/index.js';
import { type Changes, type ChangingCall, columnOf, type RowChange, textOfUnits } from './changes.js';
import type { Shortage } from './places.js';
import type { Content, Contents } from './statements.js';
import type { Table } from './table.js';

/** The change that one call makes to one row. */
export interface ChangedRow {
  readonly table: Table;
  readonly change: RowChange;
  readonly isForward: boolean;
}

/**
 * The reason why a change to a balance, such as stock or money, was not applied. A `BusinessRejection` is final, whereas the coordinator
 * retries a call that fails with a `ProblemError`.
 */
export type Refusal = BusinessRejection | ProblemError;

/** Applies a call's changes to the in-memory quantities in `left`. If the call cannot succeed, changes nothing and returns its error. */
export function takeFrom(left: ReadonlyMap<Table, Contents>, { changes, isForward }: ChangingCall): Refusal | null {
  const rows = [...changes].flatMap(([table, found]) => {
    return [...found].map(([id, change]) => ({ table, change, isForward, content: left.get(table)?.get(id) ?? null }));
  });
  for (const row of rows) {
    const refusal = refusalIn(row, row.content);
    if (refusal !== null) return refusal;
  }
  for (const { change, content } of rows)
    for (const [place, difference] of change.by) content?.units.set(place, (content.units.get(place) ?? 0n) + difference);
  return null;
}

/** Returns the error for a change that the row does not permit, or `null`. `refuse` overrides the rejection configured in `placesOf`. */
export function refusalIn<Own extends Error = never>(
  row: ChangedRow,
  content: Content | null,
  refuse?: (shortage: Shortage) => Own,
): Refusal | Own | null {
  const { table, change, isForward } = row;
  const isMissing = content === null || (content.isDeleted && isForward);
  // Sort by delta, so that the error for a missing row names the column with the largest withdrawal.
  for (const [place, difference] of [...change.by].sort(([, a], [, b]) => (a < b ? -1 : 1))) {
    const has = isMissing ? 0n : (content.units.get(place) ?? null);
    // This is never a rejection: the row is corrupt, and the call can succeed once it has been repaired.
    if (has === null) return new ProblemError('quantity_missing', `${nameOf(row, [place])} is not a finite number`);
    const { range, scale } = columnOf(table, place);
    const after = has + difference;
    if (isMissing || (difference < 0n && after < 0n && !table.of.mayBeNegative.has(place))) {
      const text = (units: bigint) => textOfUnits(units, { scale, hasFixedScale: false });
      const exact = { has: text(has), needed: text(difference < 0n ? -difference : 0n) };
      const shortage = { key: change.key.join('/'), place, has: isMissing ? null : Number(exact.has), needed: Number(exact.needed) };
      const refusal = refuse ? refuse(shortage) : table.of.refuse(shortage, exact);
      return isForward ? refusal : new ProblemError('quantity_missing', refusal.message);
    }
    if (range !== null && (after < range.least || after > range.most)) return outOfRange(row, [place], 'exceed the range of the column');
  }
  return null;
}

/** Throws a `BusinessRejection` if a column could not take its change, whatever it holds. */
export function refuseOversized(changes: Changes): void {
  for (const [table, rows] of changes) {
    for (const change of rows.values()) {
      for (const [place, difference] of change.by) {
        const { range } = columnOf(table, place);
        const room = range === null ? null : range.most - (table.of.mayBeNegative.has(place) ? range.least : 0n);
        if (room !== null && (difference > room || -difference > room))
          throw outOfRange({ table, change, isForward: true }, [place], 'exceed the range of the column');
      }
    }
  }
}

/** Converts a range or CHECK violation from an UPDATE into the call's error. Returns `null` for other errors. */
export function refusalAfter(error: unknown, row: ChangedRow): Refusal | null {
  const { errno, code } = driverErrorOf(error) ?? {};
  const places = [...row.change.by.keys()];
  // An overflow in another column, such as a generated one: 1264 and 1690 on MySQL and MariaDB, 22003 on PostgreSQL.
  if (errno === 1264 || errno === 1690 || code === '22003') return outOfRange(row, places, 'exceed the range of the column');
  // 3819 on MySQL, 4025 on MariaDB, 23514 on PostgreSQL.
  const isCheck = errno === 3819 || errno === 4025 || code === '23514' || code === 'SQLITE_CONSTRAINT_CHECK';
  return isCheck ? outOfRange(row, places, 'violate a CHECK constraint') : null;
}

function outOfRange(row: ChangedRow, places: readonly string[], consequence: string): Refusal {
  const text = `${nameOf(row, places)} would ${consequence}`;
  return row.isForward ? new BusinessRejection('payload_invalid', text) : new ProblemError('quantity_out_of_range', text);
}

function nameOf({ table, change }: ChangedRow, places: readonly string[]): string {
  return `${places.join(' or ')} of ${table.of.entity.name} ${change.key.join('/')}`;
}
