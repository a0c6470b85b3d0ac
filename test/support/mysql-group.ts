/** A private MySQL replication group on loopback: three members, one of which is the primary. */
import { randomUUID } from 'node:crypto';
import { startMysql } from './mysql.ts';
import { freePortsInARow } from './ports.ts';
import { queryOnce } from './sql-connection.ts';
import type { SqlServer } from './sql-server.ts';
import { until } from './until.ts';

const MEMBERS = 3;
/** On a busy machine. */
const WITHIN_MS = 300_000;
const POLLING = { everyMs: 250, withinMs: WITHIN_MS };
const START = "START GROUP_REPLICATION USER = 'root'";
const BOOTSTRAP = 'SET GLOBAL group_replication_bootstrap_group';
const OWN_STATE = `SELECT member_state AS state, @@super_read_only AS readOnly
  FROM performance_schema.replication_group_members WHERE member_id = @@server_uuid`;

export class MysqlGroup {
  /** A member that is restarted is replaced here. */
  readonly members: SqlServer[] = [];
  private readonly name = randomUUID();

  private constructor(private readonly firstPort: number) {}

  static async start(): Promise<MysqlGroup> {
    const group = new MysqlGroup(await freePortsInARow(MEMBERS));
    try {
      for (let at = 0; at < MEMBERS; at += 1) await group.startMember(at);
      await ask(group.members[0]!, `${BOOTSTRAP} = ON; ${START}; ${BOOTSTRAP} = OFF`);
      await group.heal();
      return group;
    } catch (error) {
      await group.stop();
      throw error;
    }
  }

  /** Waits until a member accepts writes. No member may be frozen. */
  async primary(): Promise<SqlServer> {
    let at = -1;
    const hasPrimary = async () => {
      const roles = await Promise.all(this.members.map(roleOf));
      at = roles.indexOf('primary');
      return at >= 0;
    };
    await until('the group has a primary', hasPrimary, POLLING);
    return this.members[at]!;
  }

  /** Freezes both secondaries until the primary gives up its open commits, which the secondaries may then apply without it. */
  async loseMajority(): Promise<void> {
    const primary = await this.primary();
    const others = this.members.filter((member) => member !== primary);
    await ask(primary, 'SET GLOBAL group_replication_unreachable_majority_timeout = 1');
    for (const { process } of others) process.kill('SIGSTOP');
    try {
      await until('the primary has given up', async () => (await roleOf(primary)) === 'outside', POLLING);
    } finally {
      for (const { process } of others) process.kill('SIGCONT');
    }
  }

  /** Starts the members that were killed, and returns when all belong to the group again. */
  async heal(): Promise<void> {
    for (const [at, { process }] of this.members.entries()) {
      if (process.signalCode !== null) await this.startMember(at);
      const member = this.members[at]!;
      await until(
        `member ${at + 1} has joined`,
        async () => {
          const role = await roleOf(member);
          // The group refuses a member until it has expelled its earlier run.
          if (role === 'outside') await ask(member, START).catch(() => undefined);
          return role === 'primary' || role === 'secondary';
        },
        POLLING,
      );
    }
  }

  async stop(): Promise<void> {
    await Promise.all(this.members.map((member) => member.stop()));
  }

  private async startMember(at: number): Promise<void> {
    const addresses = Array.from({ length: MEMBERS }, (_, of) => `127.0.0.1:${this.firstPort + of}`);
    const args = [
      `--server-id=${at + 1}`,
      '--log-bin=binlog',
      '--log-replica-updates=ON',
      '--gtid-mode=ON',
      '--enforce-gtid-consistency=ON',
      '--report-host=127.0.0.1',
      '--innodb-buffer-pool-size=64M',
      '--log-error=server.log',
      '--plugin-load-add=group_replication.so',
      `--group-replication-group-name=${this.name}`,
      `--group-replication-local-address=${addresses[at]}`,
      `--group-replication-group-seeds=${addresses.join(',')}`,
      // The group then uses the ports for SQL. A port of its own would be open on all network interfaces.
      '--group-replication-communication-stack=MYSQL',
      '--group-replication-start-on-boot=OFF',
      '--group-replication-autorejoin-tries=0',
    ];
    const earlier = this.members[at];
    this.members[at] = await startMysql({ args, port: this.firstPort + at, ...(earlier && { dataDir: earlier.dataDir }) });
  }
}

function ask({ url }: SqlServer, sql: string) {
  return queryOnce(url, sql, [], WITHIN_MS);
}

async function roleOf(member: SqlServer): Promise<'primary' | 'secondary' | 'recovering' | 'outside'> {
  const [own] = await ask(member, OWN_STATE).catch(() => []);
  if (own?.state === 'ONLINE') return Number(own.readOnly) === 0 ? 'primary' : 'secondary';
  return own?.state === 'RECOVERING' ? 'recovering' : 'outside';
}
