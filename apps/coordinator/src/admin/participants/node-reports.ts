/**
 * What each coordinator node reports about itself in the table `minute`, and which transactions it drives. From this any node can answer
 * for all nodes: the overview and the pages of participants add up these reports.
 */
import type { DispatchState, NodeRow, RecentRefusals } from '@assent/engine';
import type { Activity } from '@assent/observability';
import { CachedRead } from '@assent/runtime/tasks';
import { dialectOf, MinuteEntity, nodesIn, presentNodes, serializedWrite } from '@assent/store';
import { Injectable } from '@nestjs/common';
import { Between, type DataSource, LessThan, LessThanOrEqual, MoreThanOrEqual } from 'typeorm';
import { EngineHandle, StoreHandle } from '../../rest/handles.js';

export const MINUTE_MS = 60_000;
/** Minimum time for which the other nodes' reports are cached, in milliseconds. */
const FRESH_FOR_MS = 1_000;

/** What a node reports about itself: its activity during one minute, and its state when the report was last written. */
export interface NodeReport extends Activity {
  /** Number of calls to participants that are in flight. */
  readonly callsInFlight: number;
  /** When the node's oldest unpublished event was stored, or `null` if there is none. */
  readonly eventsSinceMs: number | null;
  /** How far the node's clock is ahead of the database clock. A stored report may lack it. */
  readonly clockAheadMs?: number;
  /** New transactions that the node rejected in the last minute. A stored report may lack it. */
  readonly refusals?: readonly RecentRefusals[];
  /** The same for requests that it rejected because too many were waiting for an outcome. */
  readonly refusedWaits?: readonly RecentRefusals[];
  /** Participants with calls in flight, held or queued, a throttled contract, or a circuit breaker that is not closed. */
  readonly participants: readonly ParticipantReport[];
}

/** A participant as one node sees it, with the calls of this node that are in flight, and those that wait for the concurrency limit. */
export interface ParticipantReport {
  readonly name: string;
  /** `null` if the node has not called it. */
  readonly state: DispatchState | null;
  readonly inFlight: number;
  readonly queued: number;
}

export interface StoredReport {
  /** Start of the minute. */
  readonly atMs: number;
  /** Incarnation of the node that wrote it: the id of one run of its process. */
  readonly node: string;
  readonly report: NodeReport;
}

export function reportIn({ atMs, node, body }: StoredMinute): StoredReport {
  return { atMs, node, report: JSON.parse(body) as NodeReport };
}

@Injectable()
export class NodeReports {
  private readonly others = new CachedRead(() => this.readOthers(), FRESH_FOR_MS);

  constructor(
    private readonly store: StoreHandle,
    private readonly engine: EngineHandle,
  ) {}

  /** Returns the latest reports of the other live nodes, which are a few seconds old. Store errors are passed on. */
  ofOthers(): Promise<readonly StoredReport[]> {
    return this.others.get();
  }

  private async readOthers(): Promise<readonly StoredReport[]> {
    const engine = this.engine.get();
    const { nowMs } = engine.participants();
    const { incarnation } = engine.state();
    // Early in a minute, a node may have written only the previous minute's row. No node has the incarnation `0`.
    const rows = await this.store.table(Minutes).latestOfOthers(incarnation ?? '0', nowMs - 2 * MINUTE_MS);
    return rows.map(reportIn);
  }
}

export type StoredMinute = Readonly<MinuteEntity>;

/** Maximum number of rows per read: enough for one hour of 80 nodes. */
const MAX_READ = 5_000;

/** Selects the other live nodes' rows since a given time, oldest first. Index: primary of both tables. */
export const latestOfOthers = `SELECT m.at AS at, m.node AS node, m.body AS body FROM minute m
JOIN coordinator_node n ON n.incarnation = m.node WHERE m.at >= ? AND m.node <> ? AND n.state = 'alive' ORDER BY m.at LIMIT 1000`;

/**
 * The table `minute`, which holds the activity of each coordinator node, one row a minute, for the overview of the console. A node
 * overwrites the row of the present minute every few seconds, so that the others also find its present state there.
 */
export class Minutes {
  constructor(private readonly dataSource: DataSource) {}

  async write(minute: StoredMinute): Promise<void> {
    await serializedWrite(this.dataSource, (manager) => manager.upsert(MinuteEntity, { ...minute }, ['atMs', 'node']));
  }

  /** Rows of all nodes from this time on, at most 5,000. Index: primary. */
  since(atMs: number): Promise<readonly StoredMinute[]> {
    return this.dataSource
      .getRepository(MinuteEntity)
      .find({ where: { atMs: MoreThanOrEqual(atMs) }, order: { atMs: 'ASC' }, take: MAX_READ });
  }

  /** Like `since`, but only the rows before `beforeMs`. */
  between(atMs: number, beforeMs: number): Promise<readonly StoredMinute[]> {
    return this.dataSource
      .getRepository(MinuteEntity)
      .find({ where: { atMs: Between(atMs, beforeMs - 1) }, order: { atMs: 'ASC' }, take: MAX_READ });
  }

  /** The newest row of each other living node since `sinceMs`, which must be recent: only the 1,000 oldest rows since then are read. */
  async latestOfOthers(incarnation: string, sinceMs: number): Promise<readonly StoredMinute[]> {
    const rows = await this.dataSource.query<{ at: number | string; node: number | string; body: string }[]>(latestOfOthers, [
      sinceMs,
      incarnation,
    ]);
    const latest = new Map(rows.map(({ at, node, body }) => [String(node), { atMs: Number(at), node: String(node), body }]));
    return [...latest.values()];
  }

  /** Deletes about `limit` rows older than `beforeMs`, the oldest first, and returns how many. Index: primary. */
  async forget(beforeMs: number, limit: number): Promise<number> {
    const rows = this.dataSource.getRepository(MinuteEntity);
    const old = await rows.find({
      select: { atMs: true, node: true },
      where: { atMs: LessThan(beforeMs) },
      order: { atMs: 'ASC' },
      take: limit,
    });
    const youngest = old.at(-1);
    if (youngest === undefined) return 0;
    await serializedWrite(this.dataSource, (manager) => manager.delete(MinuteEntity, { atMs: LessThanOrEqual(youngest.atMs) }));
    return old.length;
  }
}

export interface DrivingNode {
  readonly incarnation: string;
  readonly name: string;
  readonly state: NodeRow['state'];
  /** When the node last wrote to the database, in database time. */
  readonly seenAtMs: number;
  /** Number of transactions that the node is driving, or was driving when it died. */
  readonly transactions: number;
}

/** Lists nodes by name, with each node's live or latest incarnation last. Index: (owner), one range for each incarnation. */
export function drivingNodes(dataSource: DataSource): string {
  const dialect = dialectOf(dataSource);
  return `SELECT incarnation, name, state, seen_at, (SELECT COUNT(*) FROM global_transaction g WHERE g.owner = n.incarnation) AS owned
FROM ${presentNodes(dialect, `${nodesIn(dialect, 'dead')} AND seen_at > ?`)} ORDER BY name, state = 'alive', seen_at LIMIT 1000`;
}

type Whole = number | string;

/**
 * Returns, ordered by name, the nodes that are alive, still own transactions, or died after `diedAfterMs` and have not restarted. Rejects
 * with the driver's error if the database is unreachable.
 */
export async function readDrivingNodes(dataSource: DataSource, diedAfterMs: number): Promise<readonly DrivingNode[]> {
  const rows = await dataSource.query<{ incarnation: Whole; name: string; state: NodeRow['state']; seen_at: Whole; owned: Whole }[]>(
    drivingNodes(dataSource),
    [diedAfterMs],
  );
  const nodes = rows.map(({ incarnation, name, state, seen_at: seenAt, owned }) => {
    return { incarnation: String(incarnation), name, state, seenAtMs: Number(seenAt), transactions: Number(owned) };
  });
  return nodes.filter(({ name, transactions }, at) => transactions > 0 || nodes[at + 1]?.name !== name);
}
