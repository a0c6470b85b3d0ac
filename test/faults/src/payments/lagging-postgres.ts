/** A private PostgreSQL that can be killed and restarted, with a read replica that applies each commit late. */
import { type PostgresServer, startPostgres } from '../../../support/postgres.js';
import { startStandby } from '../../../support/postgres-standby.js';

/** Longer than the time between two requests of a customer, or between a payment and its webhook. */
export const REPLICA_LAG_MS = 500;

export class LaggingPostgres {
  private replica: PostgresServer | undefined;

  private constructor(private primary: PostgresServer) {}

  static async start(): Promise<LaggingPostgres> {
    return new LaggingPostgres(await startPostgres());
  }

  get url(): string {
    return this.primary.url;
  }

  /** Returns the URL of the replica, which has all databases that exist by now. */
  async addReplica(): Promise<string> {
    this.replica = await startStandby(this.primary, { settings: ['fsync=off', `recovery_min_apply_delay=${REPLICA_LAG_MS}`] });
    return this.replica.url;
  }

  killHard(): Promise<void> {
    return this.primary.kill();
  }

  async restart(): Promise<void> {
    const { folder, port } = this.primary;
    this.primary = await startPostgres({ folder, port });
  }

  async stop(): Promise<void> {
    await Promise.all([this.primary.stop(), this.replica?.stop()]);
  }
}
