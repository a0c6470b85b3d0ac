/** A PostgreSQL primary with a synchronous standby, and the faults after which the primary shows commits that the standby lacks. */
import { DataSource } from 'typeorm';
import { postgresIsInstalled } from '../../../../test/support/postgres.js';
import { PostgresCluster } from '../../../../test/support/postgres-cluster.js';
import { queryOnce } from '../../../../test/support/sql-connection.js';
import { until } from '../../../../test/support/until.js';
import { eventMigrations } from '../support/event-instances.js';

/** With `remote_apply`, a test can read on the standby what was confirmed. The level `error` hides the warning of a cancelled wait. */
const settings = ['fsync=off', 'autovacuum=off', 'wal_level=logical', 'synchronous_commit=remote_apply', 'client_min_messages=error'];

type Role = 'primary' | 'standby';

export class Cluster extends PostgresCluster {
  /** Runs `work` while the standby is frozen, and every wait for it is cancelled. */
  async cancellingWaits<T>(work: () => Promise<T>): Promise<T> {
    let isOver = false;
    this.standby.signal('SIGSTOP');
    const cancelling = until('the work has ended', () => this.cancelWaits().then(() => isOver));
    try {
      return await work();
    } finally {
      isOver = true;
      await cancelling.finally(() => this.standby.signal('SIGCONT'));
    }
  }

  untilWaiting(): Promise<void> {
    return until('a commit waits for the standby', async () => (await this.waitingCommits()) > 0);
  }

  query(server: Role, sql: string) {
    return queryOnce(`${this[server].url}?schema=public`, sql);
  }

  /** The ops of a transaction that have taken effect on one of the servers. */
  async effectsOn(server: Role, gid: string): Promise<unknown[]> {
    return (await this.query(server, `SELECT op FROM effect WHERE gid = '${gid}' ORDER BY op`)).map(({ op }) => op);
  }
}

export function describeOnCluster(title: string, suite: (cluster: Cluster) => void): void {
  (postgresIsInstalled() ? describe : describe.skip)(title, () => {
    const cluster = new Cluster({ settings });
    beforeAll(async () => {
      const { url } = (await cluster.start()).primary;
      const dataSource = await new DataSource({ type: 'postgres', url, migrations: eventMigrations, migrationsRun: true }).initialize();
      await dataSource.destroy();
      await cluster.addStandby();
    });
    afterAll(() => cluster.stop());
    suite(cluster);
  });
}
