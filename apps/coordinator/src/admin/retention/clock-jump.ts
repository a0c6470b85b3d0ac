/**
 * Detects that the clock of the database has jumped ahead, after which retention would delete data too early. Running nodes record every
 * minute, so a jump leaves a gap in the table `minute`. A long time in which no node ran leaves the same gap, and is treated alike.
 */
import type { DataSource } from 'typeorm';

/** A gap longer than this counts as a clock jump, and operators get this long to correct the clock. Rows in `minute` are kept as long. */
const DAY_MS = 86_400_000;
/** A gap is ignored if its hold would end this soon. Otherwise the routine deletion of rows older than a day would look like a gap. */
const MARGIN_MS = 600_000;

export interface ClockJump {
  /** The last recorded time before the gap. */
  readonly fromMs: number;
  /** The first recorded time after the gap. */
  readonly toMs: number;
  /** Until this time, retention treats `fromMs` as the current time. */
  readonly heldUntilMs: number;
}

/** Index: primary. */
const AROUND =
  'SELECT (SELECT MAX(at) FROM minute WHERE at < ?) AS minute_before, (SELECT MIN(at) FROM minute WHERE at >= ?) AS minute_after';
/** A node that ran only briefly has no row in `minute`. This reads every start of a node, so it runs only if `minute` has a gap. */
const LAST_SEEN = 'SELECT MAX(seen_at) AS node_before FROM coordinator_node WHERE seen_at < ?';

type Around = Readonly<Record<'minute_before' | 'minute_after' | 'node_before', number | string | null>>;

/** Returns the clock jump within the last day, or `null` if there was none. `nowMs` is in database time. */
export async function readClockJump(dataSource: DataSource, nowMs: number): Promise<ClockJump | null> {
  const dayAgoMs = nowMs - DAY_MS;
  const [around] = await dataSource.query<[Around]>(AROUND, [dayAgoMs, dayAgoMs]);
  const { minute_before: minuteBefore, minute_after: minuteAfter } = around;
  const toMs = Math.min(nowMs, Number(minuteAfter ?? nowMs));
  if (toMs - dayAgoMs <= MARGIN_MS || toMs - Number(minuteBefore) <= DAY_MS) return null;
  const [{ node_before: nodeBefore }] = await dataSource.query<[Around]>(LAST_SEEN, [dayAgoMs]);
  if (minuteBefore === null && nodeBefore === null) return null;
  const fromMs = Math.max(Number(minuteBefore), Number(nodeBefore));
  return toMs - fromMs > DAY_MS ? { fromMs, toMs, heldUntilMs: toMs + DAY_MS } : null;
}
