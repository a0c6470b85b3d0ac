/**
 * Repeats a suite on the major versions of Nest. `nest-internals.system.spec.ts` checks in every run what the library expects of each
 * version, so other suites leave the older ones to the matrix.
 */
import { describeInMatrix } from '../../support/databases.js';

const NEWEST = 12;

/** Like `describe.each`, for rows that begin with the major version. The title shows that as `%i`, and the next value as `%s`. */
export function describeEachNest<Row extends readonly [number, ...unknown[]]>(rows: readonly Row[]) {
  return (title: string, suite: (...row: Row) => void): void => {
    for (const row of rows) {
      const [major, next] = row;
      (major === NEWEST ? describe : describeInMatrix)(
        title.replace('%i', String(major)).replace('%s', () => String(next)),
        () => suite(...row),
      );
    }
  };
}
