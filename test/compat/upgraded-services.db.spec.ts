/** Services whose handlers or records predate a stricter check. Each works, or gets a warning that names the remedy. */
import { AssentClient } from 'assent/client';
import { createParticipant, OutsideTransactionError } from 'assent/participant/standalone';
import { databaseConformance } from 'assent/testing';
import { aCall, answer, DAY_MS, heldRows, NOW_MS, newBarrier } from '../../libs/participant/test/support/barriers.js';
import { openDataSource, openSqlite } from '../../libs/participant/test/support/data-sources.js';
import { callAt, keptLog, openPlainPool, type PlainPool, type Sql, writeEffect } from '../../libs/participant/test/support/plain-pools.js';
import { KEY } from '../../libs/participant/test/support/running-service.js';
import { describeOn, postgres } from '../support/databases.js';

describeOn(postgres, 'a service', (server) => {
  let db: PlainPool;
  beforeAll(async () => {
    db = await openPlainPool(server);
  });
  afterAll(() => db.close());

  /** Runs the handler of an order, and returns the response together with the log. */
  async function order(gid: string, action: (tx: Sql) => unknown) {
    const logger = keptLog();
    const shop = createParticipant({ name: 'shop', keys: KEY, database: db.database, logger });
    shop.step('order', { action: async (_, { tx }) => void (await action(tx)), compensate: 'none' });
    const { status, body } = await callAt('http://localhost', { gid, contract: 'shop.order', op: 'action' }, shop.fetch);
    await shop.stop();
    return { outcome: body.code ?? status, log: logger.lines };
  }

  it('falls back to tx after a refusal', async () => {
    const effect = { gid: 'fallback', op: 'order' };
    const { outcome } = await order(effect.gid, (tx) =>
      writeEffect(db.pool, effect).catch((error: unknown) =>
        error instanceof OutsideTransactionError ? writeEffect(tx, effect) : undefined,
      ),
    );
    expect([outcome, await db.effects(effect.gid)]).toEqual([204, ['order']]);
  });

  const coordinator = new AssentClient({ baseUrl: 'http://localhost:1' });
  it.each<[string, (tx: Sql) => Promise<unknown>]>([
    ['write', () => writeEffect(db.pool, { gid: 'dropped', op: 'order' })],
    ['statement', (tx) => tx.query('CREATE TABLE IF NOT EXISTS effect (n INT)')],
    ['request', () => coordinator.saga('mail').step('mail.send', {}).run()],
  ])('is told to remove a refused %s that it drops', async (gid, refused) => {
    const { outcome, log } = await order(gid, (tx) => refused(tx).catch(() => undefined));
    expect([outcome, log]).toEqual(['handler_invalid', [expect.stringMatching(/has caught this error.*Remove that call/)]]);
  });

  describe('with its own adapter passes the new conformance check, which', () => {
    databaseConformance<Sql, Sql>({
      it: (title, test, timeoutMs) => void (title.includes('after a rollback') && it(title, test, timeoutMs)),
      open: () => ({
        database: { pool: db.pool, isolationLevel: 'READ COMMITTED', transaction: (work) => db.database.transaction(work) },
        client: db.pool,
        close() {},
      }),
      execute: (through, sql) => through.query(sql),
    });
  });
});

it('a service with a backlog and two installations deletes all expired records, and none that is younger than the retention', async () => {
  const { dataSource, close } = await openDataSource(openSqlite());
  const oldMs = NOW_MS - 40 * DAY_MS;
  const backlog = Array.from({ length: 2_500 }, (_, n) => `('old-${n}', 'b', 1, 'action', 'succeeded', NULL, ${oldMs}, ${oldMs})`);
  await dataSource.query(`INSERT INTO branch_barrier VALUES ${backlog.join()}`);
  const begunAtMs = NOW_MS - 20 * DAY_MS;
  await answer(newBarrier(dataSource, begunAtMs), aCall('action', 'of-one', { begunAtMs, endedBeforeMs: begunAtMs }));
  const barrier = newBarrier(dataSource);
  await answer(barrier, aCall('action', 'of-another', { endedBeforeMs: NOW_MS - 1_000 }));
  const found = [await barrier.purge(), (await heldRows(dataSource, 'of-one')).length];
  await close();
  expect(found).toEqual([2_500, 1]);
});
