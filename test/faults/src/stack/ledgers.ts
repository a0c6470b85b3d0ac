/** Instances of the ledger service, each on its own member of a cluster. They are called directly, as a coordinator would call them. */
import { randomBytes } from 'node:crypto';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { beginId, formatMessageId, header } from '@assent/protocol';
import mysql, { type RowDataPacket } from 'mysql2/promise';
import { Webhook } from 'standardwebhooks';
import { request } from 'undici';
import { schemaStatements } from '../../../../libs/participant/src/databases/schema/index.js';
import { freePort } from '../../../support/ports.js';
import { ledgerSchema } from '../ledger/index.js';
import { answerOf } from './answer-of.js';
import { ServiceProcess } from './service-process.js';

const key = `whsec_${Buffer.alloc(32, 7).toString('base64')}`;
const webhook = new Webhook(key);

export class Ledgers {
  private readonly home = mkdtempSync(join(tmpdir(), 'assent-ledgers-'));
  private readonly database = `ledger_${randomBytes(4).toString('hex')}`;
  private readonly begunAtMs = String(Date.now());
  private readonly services: ServiceProcess[] = [];

  constructor(private readonly memberUrls: readonly string[]) {}

  async start(way: string): Promise<void> {
    const { home, database, memberUrls } = this;
    const tables = [...(await schemaStatements({ database: 'mysql' })), ...ledgerSchema];
    await runOn(memberUrls[0]!, [`CREATE DATABASE ${database}`, `USE ${database}`, ...tables]);
    for (const url of memberUrls) {
      // A login does not wait until the member has the new database, but a read does.
      await runOn(url, ['SELECT 1']);
      const port = await freePort();
      const env = { LEDGER_WAY: way, LEDGER_PORT: String(port), LEDGER_DATABASE_URL: `${url}/${database}`, LEDGER_KEY: key };
      const names = { app: 'ledger', label: `ledger-${port}`, entry: 'test/faults/src/ledger/main.js', readyPath: '/runs' };
      this.services.push(new ServiceProcess({ ...names, home, env, baseUrl: `http://127.0.0.1:${port}` }));
    }
    await Promise.all(this.services.map((service) => service.start()));
  }

  /** Sends one call to the instance whose turn it is. */
  async pay(turn: number, gid: string, amount: number): Promise<{ readonly status: number; readonly text: string }> {
    const id = formatMessageId({ gid, branch: 'pay', contract: 'ledger.pay', op: 'action', attempt: 1 });
    const body = JSON.stringify({ amount });
    const at = new Date();
    const headers = {
      'content-type': 'application/json',
      [header.id]: id,
      [header.timestamp]: String(Math.floor(at.getTime() / 1_000)),
      [header.signature]: webhook.sign(id, at, body),
      [header.begun]: this.begunAtMs,
      [header.begunSignature]: webhook.sign(beginId(id), at, this.begunAtMs),
      [header.timeoutMs]: '60000',
    };
    const { baseUrl } = this.services[turn % this.services.length]!;
    const response = await request(`${baseUrl}/assent/ledger.pay/action`, { method: 'POST', headers, body });
    return { status: response.statusCode, text: await response.body.text() };
  }

  async handlerRuns(): Promise<number> {
    const counts = await Promise.all(this.services.map(({ baseUrl }) => answerOf(`${baseUrl}/runs`)));
    return counts.map(Number).reduce((sum, count) => sum + count);
  }

  /** Reads two columns as keys and values. */
  async read(memberUrl: string, sql: string): Promise<ReadonlyMap<string, string>> {
    const rows = await runOn(`${memberUrl}/${this.database}`, [sql]);
    return new Map(rows.map((row) => [String(row[0]), String(row[1])]));
  }

  async stop(): Promise<void> {
    await Promise.all(this.services.map((service) => service.killHard()));
    rmSync(this.home, { recursive: true, force: true });
  }
}

/** Returns the rows of the last statement. */
async function runOn(uri: string, statements: readonly string[]): Promise<RowDataPacket[]> {
  const connection = await mysql.createConnection({ uri, rowsAsArray: true });
  try {
    let rows: RowDataPacket[] = [];
    for (const sql of ['SET SESSION wsrep_sync_wait = 1', ...statements]) [rows] = await connection.query<RowDataPacket[]>(sql);
    return rows;
  } finally {
    await connection.end();
  }
}
