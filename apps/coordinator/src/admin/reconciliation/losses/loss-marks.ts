/**
 * What the coordinator stores about lost commits. The marks are rows of the table `housekeeping`. Its column
 * `gid` holds the name of a participant.
 *
 * | name | `at` |
 * |---|---|
 * | `loss:<id>` | Commits may be missing from this time on, and no recovery has followed. |
 * | `handled-loss` | The same, for the coordinator's last loss that a command has handled. |
 * | `restored` | `assent restored` last ran. |
 * | `checked:<hash>` | The participant has answered a check, so a starting node may ask it. |
 */
import { dialectOf, HousekeepingEntity, serializedWrite } from '@assent/store';
import { type DataSource, In, Like } from 'typeorm';
import { contentHash, newGid } from '../../../rest/ids.js';

/** Stands for the coordinator in place of a participant's name. */
export const OWN_DATABASE = '';

/** The maximum difference between the clocks of a coordinator and a service. */
export const CLOCKS_DIFFER_MS = 300_000;
/** The commands still go back to a handled loss for as long as an outbox can resend, in case they are run in another order. */
const RESENDABLE_MS = 86_400_000;

export interface Loss {
  readonly participant: string;
  readonly sinceMs: number;
}

export class LossMarks {
  constructor(private readonly dataSource: DataSource) {}

  /** Stores an alarm. Only a database's first and last one are kept: a recovery goes back to the first, and may not cover the last. */
  async add({ participant, sinceMs }: Loss): Promise<void> {
    await this.put(`loss:${newGid()}`, sinceMs, participant);
    const own = (await this.rows('loss:%')).filter(({ gid }) => gid === participant);
    await this.remove(own.slice(1, -1));
  }

  /** Returns the earliest unhandled loss of each database. */
  async open(): Promise<readonly Loss[]> {
    const rows = await this.rows('loss:%');
    const earliest = rows.filter((row) => row === rows.find(({ gid }) => gid === row.gid));
    return earliest.map(({ gid, atMs }) => ({ participant: gid, sinceMs: atMs }));
  }

  /** Returns the time from which the coordinator's own commits may be missing, or `null` if no such loss is known. */
  async ownLossSinceMs(nowMs: number): Promise<number | null> {
    const handled = (await this.rows('handled-loss')).filter(({ atMs }) => atMs > nowMs - RESENDABLE_MS);
    const open = (await this.rows('loss:%')).filter(({ gid }) => gid === OWN_DATABASE);
    const times = [...handled, ...open].map(({ atMs }) => atMs);
    return times.length === 0 ? null : Math.min(...times);
  }

  /** Ends the alarms that a command has handled. */
  async end(isHandled: (loss: Loss) => boolean): Promise<void> {
    const handled = (await this.rows('loss:%')).filter(({ gid, atMs }) => isHandled({ participant: gid, sinceMs: atMs }));
    const own = handled.find(({ gid }) => gid === OWN_DATABASE);
    if (own !== undefined) await this.put('handled-loss', own.atMs, OWN_DATABASE);
    await this.remove(handled);
  }

  noteRestored(nowMs: number): Promise<void> {
    return this.put('restored', nowMs, OWN_DATABASE);
  }

  async isRestoredSince(sinceMs: number): Promise<boolean> {
    return (await this.rows('restored')).some(({ atMs }) => atMs >= sinceMs);
  }

  noteChecked(participant: string, nowMs: number): Promise<void> {
    return this.put(checkedName(participant), nowMs, participant);
  }

  forgetChecked(participant: string): Promise<void> {
    return this.remove([{ name: checkedName(participant) }]);
  }

  async checked(): Promise<readonly string[]> {
    return (await this.rows('checked:%')).map(({ gid }) => gid);
  }

  /** The table has only a few rows for each participant. */
  private rows(pattern: string): Promise<readonly HousekeepingEntity[]> {
    return this.dataSource.manager.find(HousekeepingEntity, { where: { name: Like(pattern) }, order: { atMs: 'ASC', name: 'ASC' } });
  }

  private async put(name: string, timeMs: number, participant: string): Promise<void> {
    const atMs = Math.round(timeMs);
    const sql = `INSERT INTO housekeeping (name, at, gid) VALUES (?, ?, ?) ${dialectOf(this.dataSource).orUpdate('name', 'at = ?')}`;
    await serializedWrite(this.dataSource, (manager) => manager.query(sql, [name, atMs, participant, atMs]));
  }

  private async remove(rows: readonly Pick<HousekeepingEntity, 'name'>[]): Promise<void> {
    if (rows.length === 0) return;
    await serializedWrite(this.dataSource, (manager) => manager.delete(HousekeepingEntity, { name: In(rows.map(({ name }) => name)) }));
  }
}

/** A participant's name can fill the column by itself. */
function checkedName(participant: string): string {
  return `checked:${contentHash({ participant }).slice(0, 32)}`;
}

/** Returns the last heartbeat of any node before `beforeMs`, or 0 if there is none. After a loss, it tells how far the database reaches. */
export async function lastHeartbeatMs(dataSource: DataSource, beforeMs = Number.MAX_SAFE_INTEGER): Promise<number> {
  const sql = 'SELECT MAX(seen_at) AS seen FROM coordinator_node WHERE seen_at < ?';
  const [row] = await dataSource.query<{ seen: number | string | null }[]>(sql, [beforeMs]);
  return Math.round(Number(row?.seen ?? 0));
}
