/** The parts from which the statements of a search are built. */
import type { SearchRequest } from '@assent/engine';

export interface Statement {
  readonly sql: string;
  readonly parameters: readonly (string | number)[];
}

/** The conditions of a WHERE clause and their parameters, in order. */
export class Conditions {
  readonly parameters: (string | number)[] = [];
  private readonly texts: string[] = [];

  add(text: string, ...parameters: readonly (string | number)[]): this {
    this.texts.push(text);
    this.parameters.push(...parameters);
    return this;
  }

  /** Requires a matching row in another table. */
  addRowIn(from: string, conditions: Conditions): this {
    return this.add(hasRowIn(from, conditions), ...conditions.parameters);
  }

  get where(): string {
    return this.texts.length === 0 ? '' : ` WHERE ${this.texts.join(' AND ')}`;
  }
}

/** Like EXISTS, which a planner could turn into a join that begins with the other table. */
export function hasRowIn(from: string, conditions: Conditions): string {
  return `(SELECT 1 FROM ${from}${conditions.where} LIMIT 1) IS NOT NULL`;
}

/** For each sort order, the ORDER BY direction and the comparison operator that selects the rows after a cursor. */
export const orders = { newest: { direction: 'DESC', behind: '<' }, oldest: { direction: 'ASC', behind: '>' } } as const;

/** Limits the rows `k`, which are read in the order of `createdAt` and gid, to the filter's start times and to those after the cursor. */
export function addTimeRange(conditions: Conditions, { filter, after, order }: Omit<SearchRequest, 'limit'>, createdAt: string): void {
  const { behind } = orders[order];
  if (filter.createdFromMs !== null) conditions.add(`${createdAt} >= ?`, filter.createdFromMs);
  if (filter.createdBeforeMs !== null) conditions.add(`${createdAt} < ?`, filter.createdBeforeMs);
  if (after !== null) {
    // The first condition is redundant, but lets the database narrow the index range.
    conditions.add(`${createdAt} ${behind}= ?`, after.createdAtMs);
    conditions.add(`(${createdAt} ${behind} ? OR k.gid ${behind} ?)`, after.createdAtMs, after.gid);
  }
}
