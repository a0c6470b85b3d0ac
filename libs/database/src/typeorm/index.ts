/**
 * The private, protected and undocumented members of TypeORM that Assent uses. Each accessor says what happens if a new version drops its
 * member, and `libs/database/test/typeorm-internals.ts` notices that. Only types are imported, because TypeORM is optional.
 */
import type { Driver, QueryRunner } from 'typeorm';

interface RunnerInternals {
  driver: Driver;
  isReleased: boolean;
  isTransactionActive: boolean;
  transactionDepth?: number;
  readonly databaseConnection?: unknown;
  readonly databaseConnectionPromise?: Promise<unknown>;
  /** Returns a PostgreSQL connection to its pool. */
  releaseCallback?: (reason: Error) => void;
  releasePostgresConnection(reason: Error): Promise<void>;
}

/** Where TypeORM's drivers keep their connections: the first two on MySQL, and the others on PostgreSQL. */
interface DriverPools<Pool, Cluster> {
  readonly pool?: Pool;
  readonly poolCluster?: Cluster;
  readonly master?: Pool;
  readonly slaves?: readonly Pool[];
  readonly connectedQueryRunners?: unknown;
}

const inside = (runner: object) => runner as RunnerInternals;

/** Without the members, a coordinator or a service on PostgreSQL does not start, and a service on MySQL finds no pool to prepare. */
export function poolsOf<Pool, Cluster = unknown>(driver: Driver): DriverPools<Pool, Cluster> {
  const { pool, poolCluster, master, slaves, connectedQueryRunners } = driver as Driver & Required<DriverPools<Pool, Cluster>>;
  return { pool, poolCluster, master, slaves, connectedQueryRunners };
}

/** A view of `driver` that takes its connections from the pools of `other`. */
export function withPoolsOf(other: Driver, driver: Driver): Driver {
  return Object.assign(Object.create(driver) as Driver, poolsOf(other));
}

/** Makes a new runner take its connection from `driver`. Without the member it keeps its pool, which `ownConnections` refuses at the start. */
export function moveToDriver(runner: QueryRunner, driver: Driver): QueryRunner {
  inside(runner).driver = driver;
  return runner;
}

export function driverOf(runner: QueryRunner): Driver {
  return inside(runner).driver;
}

/**
 * The connection that a runner already has. The public `connect` would take one, and call the application's hooks. Without the member,
 * local transactions fail on MySQL. On PostgreSQL they lack their time limits, and nothing waits for the standby's proof.
 */
export function presentConnectionOf<Connection>(runner: QueryRunner): Connection | undefined {
  return inside(runner).databaseConnection as Connection | undefined;
}

/** Without the member this is false, so a handler's runner is released without the application's hooks. */
export function hasAskedForConnection(runner: QueryRunner): boolean {
  return inside(runner).databaseConnectionPromise !== undefined;
}

/**
 * Returns the connection that a runner has or is waiting for, without calling hooks, or `null` if it gets none. Await this before releasing
 * a runner, because a runner that is released while it waits still takes the connection, and leaks it. Without the member it returns
 * `null`, so a MySQL connection whose rollback has failed is not closed.
 */
export async function connectionOf<Connection>(runner: QueryRunner): Promise<Connection | null> {
  const connection = await inside(runner).databaseConnectionPromise?.catch(() => null);
  return (connection ?? null) as Connection | null;
}

/** 1 in a transaction, and one more in each nested one. Without the member, a nested transaction is taken for the outermost one. */
export function transactionDepthOf(runner: QueryRunner): number {
  return inside(runner).transactionDepth ?? 0;
}

/** Decides whether TypeORM's next start, commit or rollback is that of a savepoint. Without the member, TypeORM keeps its own count. */
export function setTransactionDepth(runner: QueryRunner, depth: number): void {
  inside(runner).isTransactionActive = depth > 0;
  inside(runner).transactionDepth = depth;
}

/** Ends a runner that has no connection, without calling hooks. The member is public, but read-only. */
export function markReleased(runner: QueryRunner): void {
  inside(runner).isReleased = true;
}

/** Keeps a released PostgreSQL connection from its pool until `wait` resolves. Without the member, the pool gets it at once. */
export function delayPostgresRelease(runner: QueryRunner, wait: () => Promise<void>): void {
  const { releaseCallback } = inside(runner);
  if (releaseCallback !== undefined) inside(runner).releaseCallback = (reason) => void wait().then(() => releaseCallback(reason));
}

/** Releases the connection with an error, which makes the pool close it. The public `release` passes none. Throws without the member. */
export function closePostgresConnection(runner: QueryRunner, reason: Error): Promise<void> {
  return inside(runner).releasePostgresConnection(reason);
}
