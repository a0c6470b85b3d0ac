/** What processes and the database say about themselves while they are measured. */
import { readFileSync } from 'node:fs';
import { request } from 'undici';
import { childrenOf } from '../../support/postgres.js';
import type { SqlConnection } from '../../support/sql-connection.js';

/** Linux counts CPU time for user space in ticks of 10 ms (USER_HZ), whatever the kernel was built with. */
const TICK_US = 10_000;

/** CPU time a process has used, user and system, in microseconds; NaN where there is no /proc. */
export function cpuUs(pid: number | undefined): number {
  const stat = readProc(pid, 'stat');
  if (stat === null) return Number.NaN;
  // The name in parentheses may hold spaces: fields are counted from behind it. utime and stime are the 14th and 15th of all.
  const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
  return (Number(fields[11]) + Number(fields[12])) * TICK_US;
}

/** The same including the children of the process, running or ended. PostgreSQL has one for each connection. */
export function familyCpuUs(pid: number | undefined): number {
  const stat = readProc(pid, 'stat') ?? '';
  // cutime and cstime follow utime and stime.
  const [user, system] = stat
    .slice(stat.lastIndexOf(')') + 2)
    .split(' ')
    .slice(13);
  return childrenOf(pid).reduce((sum, child) => sum + (cpuUs(child) || 0), cpuUs(pid) + (Number(user) + Number(system)) * TICK_US);
}

/** Memory a process holds (resident set), or with `VmHWM` the most that it has held, in megabytes; NaN where there is no /proc. */
export function residentMb(pid: number | undefined, field: 'VmRSS' | 'VmHWM' = 'VmRSS'): number {
  const kb = new RegExp(`^${field}:\\s+(\\d+) kB$`, 'm').exec(readProc(pid, 'status') ?? '')?.[1];
  return kb === undefined ? Number.NaN : Number(kb) / 1_024;
}

function readProc(pid: number | undefined, file: string): string | null {
  try {
    return readFileSync(`/proc/${pid}/${file}`, 'latin1');
  } catch {
    return null;
  }
}

/** How many transactions the server has committed, and how many bytes it has written to its log. PostgreSQL counts only those that write. */
export async function serverWrites(connection: SqlConnection): Promise<{ readonly commits: number; readonly redoBytes: number }> {
  if (connection.dialect === 'mysql')
    return { commits: await serverStatus(connection, 'Com_commit'), redoBytes: await serverStatus(connection, 'Innodb_os_log_written') };
  const [[row]] = await connection.query(
    "SELECT pg_snapshot_xmax(pg_current_snapshot()) AS commits, pg_current_wal_lsn() - '0/0' AS bytes",
  );
  return { commits: Number(row?.commits), redoBytes: Number(row?.bytes) };
}

/** Numbers of the server's `SHOW GLOBAL STATUS`, by name; NaN on PostgreSQL. */
export async function serverStatus(connection: SqlConnection, name: string): Promise<number> {
  if (connection.dialect === 'postgres') return Number.NaN;
  const [rows] = await connection.query('SHOW GLOBAL STATUS WHERE Variable_name = ?', [name]);
  return Number(rows[0]?.Value ?? Number.NaN);
}

/** A scrape: values by series, as `name{label="value"}`. */
export type Scrape = ReadonlyMap<string, number>;

export async function scrape(coordinatorUrl: string): Promise<Scrape> {
  const answer = await request(`${coordinatorUrl}/metrics`);
  return readExposition(await answer.body.text());
}

/** Reads the Prometheus text format; comments are left out. */
export function readExposition(text: string): Scrape {
  const lines = text.split('\n').filter((line) => line !== '' && !line.startsWith('#'));
  return new Map(
    lines.map((line) => {
      const space = line.lastIndexOf(' ');
      return [line.slice(0, space), Number(line.slice(space + 1))];
    }),
  );
}

/** How much the sum over all series of this name has grown. */
export function growth(before: Scrape, after: Scrape, name: string): number {
  const sum = (scraped: Scrape) =>
    [...scraped].reduce((total, [series, value]) => (series === name || series.startsWith(`${name}{`) ? total + value : total), 0);
  return sum(after) - sum(before);
}

/**
 * The value below which `fraction` (0 to 1) of the values lie that a histogram saw between two scrapes, in the histogram's unit: linear within its bucket,
 * as Prometheus estimates it. NaN when it saw nothing.
 */
export function quantileOfHistogram(before: Scrape, after: Scrape, name: string, fraction: number): number {
  const buckets = bucketsOf(before, after, name);
  const wanted = (buckets.at(-1)?.count ?? 0) * fraction;
  if (wanted === 0) return Number.NaN;
  const index = buckets.findIndex(({ count }) => count >= wanted);
  const { upTo, count } = buckets[index]!;
  const below = buckets[index - 1] ?? { upTo: 0, count: 0 };
  if (upTo === Number.POSITIVE_INFINITY) return below.upTo;
  return below.upTo + ((upTo - below.upTo) * (wanted - below.count)) / (count - below.count);
}

/** Cumulative counts by upper bound, over all other labels. */
function bucketsOf(before: Scrape, after: Scrape, name: string): readonly { readonly upTo: number; readonly count: number }[] {
  const counts = new Map<number, number>();
  for (const [series, count] of after) {
    if (!series.startsWith(`${name}_bucket{`)) continue;
    const upTo = upperBound(series);
    counts.set(upTo, (counts.get(upTo) ?? 0) + count - (before.get(series) ?? 0));
  }
  return [...counts].map(([upTo, count]) => ({ upTo, count })).sort((a, b) => a.upTo - b.upTo);
}

function upperBound(series: string): number {
  const text = /le="([^"]+)"/.exec(series)?.[1];
  return text === '+Inf' ? Number.POSITIVE_INFINITY : Number(text);
}
