/** What every client does with the writes that bypass a handler's transaction. The suite of Prisma 8 and MikroORM 7 uses this without Jest. */
import assert from 'node:assert/strict';
import { AsyncLocalStorage } from 'node:async_hooks';
import { randomUUID } from 'node:crypto';
import { BusinessRejection, createParticipant, type Database, outsideHandler } from 'assent/participant/standalone';
import { Registry } from 'prom-client';
import { BranchCaller } from '../../../libs/testing/src/branch-caller.js';

const KEY = `whsec_${Buffer.alloc(32, 7).toString('base64')}`;
const WORK_MS = 60_000;

export const NOTE_TABLE = 'CREATE TABLE note (name VARCHAR(50))';

export interface Clients {
  readonly database: Database<unknown>;
  readonly client: unknown;
  /** Another client of the same kind, with its own pool. */
  readonly second: unknown;
  execute(through: unknown, sql: string): PromiseLike<unknown>;
  /** Returns and deletes the committed notes. */
  takeNotes(): Promise<string[]>;
}

class Shop {
  readonly warnings: string[] = [];
  readonly participant;
  private handler: (tx: unknown) => unknown = () => undefined;

  constructor(readonly clients: Clients) {
    const logger = { info() {}, warn: (line: string) => void this.warnings.push(line), error() {} };
    const { database } = clients;
    this.participant = createParticipant({ name: 'shop', keys: KEY, database, logger, createTables: true });
    const action = async (_: unknown, { tx }: { readonly tx: unknown }) => void (await this.handler(tx));
    this.participant.step('order', { action, compensate: 'none' });
  }

  /** Returns the code of a rejection, or else the status. */
  async call(handler: (tx: unknown) => unknown): Promise<string | number> {
    this.handler = handler;
    const call = { gid: randomUUID(), branch: 'b', contract: 'shop.order', op: 'action' };
    const { url, ...request } = new BranchCaller('http://localhost', KEY).sign(call);
    const response = await this.participant.fetch(new Request(url, { method: 'POST', ...request }));
    return response.status === 409 ? ((await response.json()) as { code: string }).code : response.status;
  }

  async write(through: unknown, name: string): Promise<void> {
    await this.clients.execute(through, `INSERT INTO note VALUES ('${name}')`);
  }

  /** Rejects a call, and returns a function that writes in the async context that its handler has left behind. */
  async leaveWriter(through = this.clients.client): Promise<(name: string) => Promise<'written' | 'refused'>> {
    let inHandler = AsyncLocalStorage.snapshot();
    const code = await this.call(() => {
      inHandler = AsyncLocalStorage.snapshot();
      soldOut();
    });
    assert.equal(code, 'SOLD_OUT');
    return (name) =>
      inHandler(() => this.write(through, name)).then(
        () => 'written' as const,
        () => 'refused' as const,
      );
  }

  warningsAbout(pattern: RegExp): number {
    return this.warnings.filter((line) => line.startsWith('shop.order action: ') && pattern.test(line)).length;
  }
}

function soldOut(): never {
  throw new BusinessRejection('SOLD_OUT', 'Sold out');
}

async function inShop(clients: Clients, use: (shop: Shop) => Promise<void>): Promise<void> {
  const shop = new Shop(clients);
  await use(shop).finally(() => shop.participant.stop());
}

/** Runs `work` with the monotonic clock set ahead. */
async function later<T>(aheadMs: number, work: () => Promise<T>): Promise<T> {
  const now = performance.now.bind(performance);
  performance.now = () => now() + aheadMs;
  return work().finally(() => Reflect.deleteProperty(performance, 'now'));
}

export const bypassChecks: Readonly<Record<string, (clients: Clients) => Promise<void>>> = {
  'logs and counts the writes that it refuses after a rollback': (clients) =>
    inShop(clients, async (shop) => {
      const registry = new Registry();
      await shop.participant.registerMetrics(registry);
      const write = await shop.leaveWriter();
      assert.deepEqual([await write('a'), await write('b'), await clients.takeNotes()], ['refused', 'refused', []]);
      assert.equal(shop.warningsAbout(/after the rollback.*outsideHandler/), 1);
      assert.match(await registry.getSingleMetricAsString('assent_service_late_writes_total'), /\{service="shop"\} 2$/);
    }),

  'never ends those refusals': (clients) =>
    inShop(clients, async (shop) => {
      const write = await shop.leaveWriter();
      assert.deepEqual([await write('a'), await later(9 * WORK_MS, () => write('b'))], ['refused', 'refused']);
    }),

  'lets a handler read through a second pool, and write there only in outsideHandler': (clients) =>
    inShop(clients, async (shop) => {
      assert.equal(await shop.call(() => clients.execute(clients.second, 'SELECT 1')), 204);
      assert.equal(await shop.call(() => outsideHandler(() => shop.write(clients.second, 'intended'))), 204);
      assert.deepEqual(shop.warnings, []);
      assert.equal(await shop.call(() => shop.write(clients.second, 'attempt')), 'handler_invalid');
      assert.equal(await (await shop.leaveWriter(clients.second))('late'), 'refused');
      assert.deepEqual(await clients.takeNotes(), ['intended']);
    }),

  'forgives a refused write only if the same one goes through tx': (clients) =>
    inShop(clients, async (shop) => {
      const drop = (name: string) => shop.write(clients.client, name).catch(() => undefined);
      assert.equal(await shop.call((tx) => drop('same').then(() => shop.write(tx, 'same'))), 204);
      assert.equal(await shop.call((tx) => drop('one').then(() => shop.write(tx, 'other'))), 'handler_invalid');
      assert.equal(await shop.call((tx) => shop.write(tx, 'before').then(() => drop('before'))), 'handler_invalid');
      assert.equal(await shop.call((tx) => Promise.all([drop('two'), drop('two')]).then(() => shop.write(tx, 'two'))), 'handler_invalid');
      assert.deepEqual(await clients.takeNotes(), ['same']);
      assert.match(shop.warnings.join(), /has caught this error/);
    }),
};
