/** A database with the library's tables and a table `stock`, and calls of a participant's steps without an HTTP server. */
import { randomUUID } from 'node:crypto';
import { schemaStatements } from '@assent/participant/schema';
import { createParticipant, type Database, type Participant } from 'assent/participant/standalone';
import { BranchCaller } from 'assent/testing';
import { DataSource } from 'typeorm';
import type { Choice, TestServer } from '../../support/databases.js';
import { describeWithDatabase } from './stack.js';

export const KEY = `whsec_${Buffer.alloc(32, 5).toString('base64')}`;

export interface ShopDatabase {
  url(): string;
  /** Reads and writes without the client under test. */
  query<Row>(sql: string): Promise<Row[]>;
  skus(): Promise<string[]>;
}

/** The table `stock` is empty before each test. */
export function describeShop(
  subject: string,
  servers: Choice<TestServer>,
  suite: (database: ShopDatabase, server: TestServer) => void,
): void {
  describeWithDatabase(subject, servers, (url, server) => {
    let admin: DataSource;
    beforeAll(async () => {
      admin = await new DataSource({ type: server.type, url: url() }).initialize();
      for (const sql of await schemaStatements({ database: server.type === 'postgres' ? 'postgres' : 'mysql' })) await admin.query(sql);
      await admin.query(
        'CREATE TABLE stock (sku VARCHAR(50) PRIMARY KEY, available INT NOT NULL, reserved INT NOT NULL, sold INT NOT NULL)',
      );
    });
    beforeEach(() => admin.query('DELETE FROM stock'));
    afterAll(() => admin.destroy());
    const query = <Row>(sql: string) => admin.query<Row[]>(sql);
    const skus = async () => (await query<{ sku: string }>('SELECT sku FROM stock ORDER BY sku')).map(({ sku }) => sku);
    suite({ url, query, skus }, server);
  });
}

export function article(sku: string) {
  return { sku, available: 0, reserved: 0, sold: 0 };
}

export const quiet = { info() {}, warn() {}, error() {} };

/** Calls the action of a new branch, unless `call` says otherwise, and returns the status with the members of the body. */
export async function callStep(
  { fetch }: Pick<Participant, 'fetch'>,
  contract: string,
  payload = {},
  call: { readonly gid?: string; readonly op?: string } = {},
): Promise<Record<string, unknown>> {
  const { url, ...request } = new BranchCaller('http://localhost', KEY).sign({
    gid: randomUUID(),
    branch: 'b',
    contract,
    op: 'action',
    payload,
    ...call,
  });
  const response = await fetch(new Request(url, { method: 'POST', ...request }));
  return { ...(JSON.parse((await response.text()) || '{}') as object), status: response.status };
}

/** Runs `action` as the handler of a step. */
export async function runHandler<Tx>(database: Database<Tx>, action: (tx: Tx) => PromiseLike<unknown>): Promise<Record<string, unknown>> {
  const shop = createParticipant({ name: 'shop', keys: KEY, database, logger: quiet });
  shop.step('run', { action: async (_, { tx }) => void (await action(tx)), compensate: 'none' });
  try {
    return await callStep(shop, 'shop.run');
  } finally {
    await shop.stop();
  }
}
