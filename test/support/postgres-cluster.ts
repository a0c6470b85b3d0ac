/** A private PostgreSQL primary that keeps its address through restarts and failovers, as it would behind a proxy, and its standby. */
import { type PostgresOptions, type PostgresServer, startPostgres } from './postgres.ts';
import { makeSynchronous, promote, startStandby } from './postgres-standby.ts';
import { queryOnce } from './sql-connection.ts';

const WAITING = "FROM pg_stat_activity WHERE wait_event = 'SyncRep'";

export class PostgresCluster {
  private readonly servers: { primary?: PostgresServer; standby?: PostgresServer } = {};

  constructor(private readonly options: Pick<PostgresOptions, 'settings'> = {}) {}

  get primary(): PostgresServer {
    return this.servers.primary ?? missing('primary');
  }

  get standby(): PostgresServer {
    return this.servers.standby ?? missing('standby');
  }

  async start(): Promise<this> {
    this.servers.primary = await startPostgres(this.options);
    return this;
  }

  /** Starts a synchronous standby. */
  async addStandby(): Promise<void> {
    this.servers.standby = await startStandby(this.primary, this.options);
    await makeSynchronous(this.primary);
  }

  /** Returns how many commits are waiting for the standby. */
  async waitingCommits(): Promise<number> {
    return (await queryOnce(this.primary.url, `SELECT pid ${WAITING}`)).length;
  }

  /** Makes the waiting commits visible without the standby, and returns their number. */
  async cancelWaits(): Promise<number> {
    return (await queryOnce(this.primary.url, `SELECT pg_cancel_backend(pid) ${WAITING}`)).length;
  }

  async restartPrimary(): Promise<void> {
    const { folder, port } = this.primary;
    await this.primary.kill();
    this.servers.primary = await startPostgres({ ...this.options, folder, port });
  }

  /** Loses the primary with its data, promotes the standby, which must be down, and gives it a standby of its own. */
  async failOver(): Promise<void> {
    await this.primary.stop();
    this.servers.primary = await startPostgres({ ...this.options, folder: this.standby.folder, port: this.primary.port });
    await promote(this.primary);
    await this.addStandby();
  }

  async stop(): Promise<void> {
    await Promise.all(Object.values(this.servers).map((server) => server.stop()));
  }
}

function missing(role: string): never {
  throw new Error(`The cluster has no ${role}`);
}
