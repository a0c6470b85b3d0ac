/** A coordinator and the three services of `failover/main.ts`. Some of their databases are on a `LossyPair`, and the others on a steady server. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { LaunchedProcess } from '../../../../libs/runtime/src/processes/index.js';
import { coordinatorVariables } from '../../../support/app-process.js';
import { startMysql } from '../../../support/mysql.js';
import { freePort } from '../../../support/ports.js';
import { startPostgres } from '../../../support/postgres.js';
import { queryOnce, type Row } from '../../../support/sql-connection.js';
import { type LossyPair, type PairServer, startLossyPair } from './lossy-pair.js';
import { ServiceProcess } from './service-process.js';

export const failoverServices = ['inventory', 'payment', 'order'] as const;
export type FailoverMember = (typeof failoverServices)[number] | 'coordinator';
const members: readonly FailoverMember[] = [...failoverServices, 'coordinator'];

const KEY = `whsec_${Buffer.alloc(32, 7).toString('base64')}`;
const CLI = fileURLToPath(new URL('../../../../apps/coordinator/src/cli.js', import.meta.url));
const ANSWER_WITHIN_MS = 10_000;

interface Servers {
  readonly pair: LossyPair;
  readonly steady: Pick<LossyPair, 'url' | 'stop'>;
  /** The members whose databases are on the pair. */
  readonly losers: readonly FailoverMember[];
}

export class FailoverShop {
  readonly coordinator: ServiceProcess;
  private readonly services: readonly ServiceProcess[];
  private readonly home = mkdtempSync(join(tmpdir(), 'assent-failover-'));
  private readonly removeHome = () => rmSync(this.home, { recursive: true, force: true });

  private constructor(
    readonly servers: Servers,
    private readonly ports: ReadonlyMap<FailoverMember, number>,
  ) {
    process.once('exit', this.removeHome);
    const common = (name: FailoverMember) => ({ app: name, label: name, home: this.home, baseUrl: this.urlOf(name) });
    this.coordinator = new ServiceProcess({ ...common('coordinator'), env: this.coordinatorEnv, readyPath: '/health/ready' });
    this.services = failoverServices.map((name) => {
      const addresses = { PORT: String(ports.get(name)), DATABASE_URL: this.databaseOf(name), COORDINATOR_URL: this.urlOf('coordinator') };
      const env = { NAME: name, KEY, ...addresses };
      return new ServiceProcess({ ...common(name), env, entry: 'test/faults/src/failover/main.js', readyPath: '/ready' });
    });
  }

  static async start(server: PairServer, losers: readonly FailoverMember[]): Promise<FailoverShop> {
    const [pair, steady] = await Promise.all([startLossyPair(server), server === 'mysql' ? startMysql() : startPostgres()]);
    const ports = new Map<FailoverMember, number>();
    for (const name of members) ports.set(name, await freePort());
    const shop = new FailoverShop({ pair, steady, losers }, ports);
    try {
      for (const name of members) await queryOnce(shop.serverOf(name), `CREATE DATABASE shop_${name}`);
      await Promise.all([shop.coordinator, ...shop.services].map((one) => one.start()));
    } catch (error) {
      await shop.stop();
      throw error;
    }
    return shop;
  }

  /** Sends a GET request, or a POST request if there is a body. Returns `null` unless it succeeds. */
  async request(to: FailoverMember, path: string, body?: object): Promise<string | null> {
    const headers = { 'content-type': 'application/json', ...(to !== 'coordinator' && { authorization: `Bearer ${KEY}` }) };
    const posting = body && { method: 'POST', body: JSON.stringify(body) };
    try {
      const response = await fetch(this.urlOf(to) + path, { headers, ...posting, signal: AbortSignal.timeout(ANSWER_WITHIN_MS) });
      const text = await response.text();
      return response.ok ? text : null;
    } catch {
      return null;
    }
  }

  /** Runs the command line as a process, with the coordinator's variables. */
  async assent(...args: readonly string[]): Promise<{ readonly code: number | string; readonly output: string }> {
    const env = { PATH: process.env.PATH, ...this.coordinatorEnv, ASSENT_URL: this.urlOf('coordinator') };
    const command = new LaunchedProcess(process.execPath, [CLI, ...args], { name: 'assent', cwd: this.home, env });
    return { code: await command.ended, output: command.output };
  }

  read(name: FailoverMember, sql: string, serverUrl = this.serverOf(name)): Promise<Row[]> {
    const isInPublicSchema = name !== 'coordinator' && serverUrl.startsWith('postgres');
    return queryOnce(this.databaseOf(name, serverUrl) + (isInPublicSchema ? '?schema=public' : ''), sql);
  }

  async stop(): Promise<void> {
    await Promise.all([this.coordinator, ...this.services].map((one) => one.killHard()));
    await Promise.all([this.servers.pair.stop(), this.servers.steady.stop()]);
    process.removeListener('exit', this.removeHome);
    this.removeHome();
  }

  private get coordinatorEnv(): Readonly<Record<string, string>> {
    const port = this.ports.get('coordinator')!;
    return {
      ...coordinatorVariables({ name: 'faults-1', port, databaseUrl: this.databaseOf('coordinator'), home: this.home }),
      ASSENT_PARTICIPANTS: failoverServices.map((name) => `${name}=${this.urlOf(name)}`).join(),
      ASSENT_PARTICIPANT_KEYS: failoverServices.map((name) => `${name}=${KEY}`).join(),
    };
  }

  urlOf(name: FailoverMember): string {
    return `http://127.0.0.1:${this.ports.get(name)}`;
  }

  private serverOf(name: FailoverMember): string {
    const { pair, steady, losers } = this.servers;
    return losers.includes(name) ? pair.url : steady.url;
  }

  databaseOf(name: FailoverMember, serverUrl = this.serverOf(name)): string {
    return new URL(`/shop_${name}`, serverUrl).href;
  }
}
