/**
 * A private Galera cluster of MariaDB servers on loopback, with its data in a temporary folder. All nodes begin with the same data and the same state, so that
 * none has to fetch them from another: a cluster is ready in a few seconds.
 */
import { type ExecFileOptions, execFile } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { chownSync, existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import mysql, { type RowDataPacket } from 'mysql2/promise';
import { mariadbIsInstalled } from './mariadb.ts';
import { freePortsInARow } from './ports.ts';
import { findProgram, findUnprivileged, unprivileged as user } from './programs.ts';
import { folderOptions, runSqlServer, type SqlServer } from './sql-server.ts';

export interface GaleraCluster {
  /** A node that is restarted is replaced here. */
  readonly nodes: SqlServer[];
  /** Starts a node that was killed. Returns when the cluster is whole. */
  restart(at: number): Promise<void>;
  /** Waits until all nodes are members again, and have the same data. Only then does the cluster survive the loss of one more. */
  untilWhole(): Promise<void>;
  /** Ends all nodes and removes their data. */
  stop(): Promise<void>;
}

/** With this script, a node copies the data of another one. It uses rsync, which refuses to do so as root. */
const COPY_SCRIPT = 'wsrep_sst_rsync';

const NODES = 3;
/** For SQL; for the group, for missed changes, and for whole copies. */
const PORTS_OF_NODE = 4;
export const GALERA_PORTS = NODES * PORTS_OF_NODE;
/** On a busy machine. */
const READY_WITHIN_MS = 300_000;
const ANSWERED_WITHIN_MS = 10_000;
const SMALL_LOG = '--innodb-log-file-size=8M';

/** True if this machine can run a Galera cluster. */
export function galeraIsInstalled(): boolean {
  const script = findProgram(COPY_SCRIPT);
  return mariadbIsInstalled() && script !== null && providerNear(dirname(script)) !== undefined;
}

/** Galera's library, in a download or in the system. */
function providerNear(programs: string): string | undefined {
  return ['../usr/lib', '../lib'].map((folder) => join(programs, folder, 'galera/libgalera_smm.so')).find((path) => existsSync(path));
}

/** Starts three nodes and waits until they are one cluster. `port`: the first of `GALERA_PORTS`, those of the nodes for SQL come first. */
export async function startGalera({
  port,
  args = [],
}: {
  readonly port?: number;
  readonly args?: readonly string[];
} = {}): Promise<GaleraCluster> {
  const [program, installer] = [findUnprivileged('mariadbd'), findUnprivileged('mariadb-install-db')];
  const first = port ?? (await freePortsInARow(GALERA_PORTS));
  const folder = mkdtempSync(join(tmpdir(), 'assent-galera-'));
  const programs = dirname(findUnprivileged(COPY_SCRIPT));
  const run = runIn(folder, programs);
  if (user.uid !== undefined) chownSync(folder, user.uid, user.gid);
  await installData(installer, join(folder, 'new'), run);
  const members = Array.from({ length: NODES }, () => randomUUID());
  for (const [at] of members.entries()) {
    const data = dataOf(folder, at);
    await run('cp', ['-r', join(folder, 'new'), data]);
    for (const [name, state] of Object.entries(stateOf(members, at))) writeFileSync(join(data, name), state, { mode: 0o666 });
    if (user.uid !== undefined) for (const name of ['grastate.dat', 'gvwstate.dat']) chownSync(join(data, name), user.uid, user.gid);
  }
  const start = (at: number) => {
    const options = [...clusterOptions(programs, first, at), ...args];
    return runSqlServer({ title: 'Galera', program, args: options, port: first + at, dataDir: dataOf(folder, at), spawning: run.options });
  };
  const nodes = await Promise.all(members.map((_, at) => start(at)));
  const untilWhole = () => untilAllSynced(nodes);
  await untilWhole();
  return {
    nodes,
    untilWhole,
    async restart(at) {
      nodes[at] = await start(at);
      await untilWhole();
    },
    async stop() {
      await Promise.all(nodes.map((node) => node.stop()));
      rmSync(folder, { recursive: true, force: true });
    },
  };
}

/** Runs programs as the user of the servers, which find the fetched ones. */
function runIn(folder: string, programs: string) {
  const env = { ...process.env, PATH: `${programs}:${process.env.PATH}:/usr/sbin:/usr/bin` };
  const options: ExecFileOptions = { ...user, cwd: folder, env };
  const run = (program: string, args: readonly string[]) =>
    promisify(execFile)(program, args, { ...options, encoding: 'utf8', maxBuffer: 2 ** 24 });
  return Object.assign(run, { options });
}

async function installData(installer: string, data: string, run: ReturnType<typeof runIn>): Promise<void> {
  mkdirSync(data);
  const options = folderOptions(data);
  if (user.uid !== undefined) for (const made of [data, join(data, '.tmp')]) chownSync(made, user.uid, user.gid);
  await run(installer, ['--no-defaults', ...options, '--auth-root-authentication-method=normal', '--skip-test-db', SMALL_LOG]);
}

function dataOf(folder: string, at: number): string {
  return join(folder, `node-${at + 1}`);
}

/**
 * The files by which a node knows where it stopped. The nodes take each other for the members of a cluster that was stopped as a whole, and continue it. None
 * has missed anything.
 */
function stateOf(members: readonly string[], at: number): Readonly<Record<'grastate.dat' | 'gvwstate.dat', string>> {
  const view = [`view_id: 3 ${members[0]} 3`, 'bootstrap: 0', ...members.map((member) => `member: ${member} 0`)];
  return {
    'grastate.dat': `# GALERA saved state\nversion: 2.1\nuuid:    ${members[0]}\nseqno:   0\nsafe_to_bootstrap: 0\n`,
    'gvwstate.dat': `my_uuid: ${members[at]}\n#vwbeg\n${view.join('\n')}\n#vwend\n`,
  };
}

/** Everything that concerns what services see has the server's own default, such as `wsrep_sync_wait`. */
function clusterOptions(programs: string, first: number, at: number): string[] {
  const group = (of: number) => first + NODES + of * (PORTS_OF_NODE - 1);
  const addresses = Array.from({ length: NODES }, (_, of) => `127.0.0.1:${group(of)}`);
  const provider = { 'gmcast.listen_addr': `tcp://${addresses[at]}`, 'ist.recv_addr': `127.0.0.1:${group(at) + 1}`, 'gcache.size': '64M' };
  return [
    '--binlog-format=ROW',
    '--innodb-autoinc-lock-mode=2',
    SMALL_LOG,
    '--innodb-buffer-pool-size=64M',
    '--wsrep-on=ON',
    '--log-error=server.log',
    `--wsrep-provider=${providerNear(programs)}`,
    '--wsrep-cluster-name=assent',
    `--wsrep-cluster-address=gcomm://${addresses.join(',')}`,
    `--wsrep-node-name=node-${at + 1}`,
    `--wsrep-node-address=${addresses[at]}`,
    '--wsrep-sst-method=rsync',
    // A node stops answering while it sends its data, so the last one does it if it can.
    `--wsrep-sst-donor=node-${NODES},`,
    `--wsrep-sst-receive-address=127.0.0.1:${group(at) + 2}`,
    `--wsrep-provider-options=${Object.entries(provider)
      .map(([name, value]) => `${name}=${value}`)
      .join(';')}`,
  ];
}

/**
 * A server answers before it is part of the cluster, refuses statements until then, and starts once more when it has copied the data of another. One that was
 * stopped takes itself for a member until it hears that the others have gone on without it, so all have to agree.
 */
async function untilAllSynced(nodes: readonly Pick<SqlServer, 'url'>[]): Promise<void> {
  const deadline = Date.now() + READY_WITHIN_MS;
  for (;;) {
    const states = await Promise.all(nodes.map(({ url }) => stateIn(url).catch(String)));
    if (states.every((state) => state === states[0] && state.startsWith(SYNCED))) return;
    if (Date.now() > deadline) throw new Error(`The cluster is not whole: ${states.join(', ')}`);
    await new Promise((resolve) => setTimeout(resolve, 100));
  }
}

const SYNCED = `4 of ${NODES}`;

/** The state of a node (4: synced), the number of members that it knows, and which membership that is. */
async function stateIn(url: string): Promise<string> {
  const connection = await mysql.createConnection({ uri: url });
  try {
    const [rows] = await connection.query<RowDataPacket[]>({ sql: "SHOW STATUS LIKE 'wsrep_%'", timeout: ANSWERED_WITHIN_MS });
    const status = Object.fromEntries(rows.map(({ Variable_name, Value }) => [Variable_name, Value]));
    return `${status.wsrep_local_state} of ${status.wsrep_cluster_size} in ${status.wsrep_cluster_conf_id}`;
  } finally {
    connection.destroy();
  }
}
