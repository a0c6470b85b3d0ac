/**
 * Ten minutes of full load on a coordinator and a service whose records expire as fast as they are written. Both run with their default
 * retention periods and safety margins. Triggers date every row back by almost 30 days, which for the cleanup is the same as a later clock.
 */
import { schemaStatements } from '@assent/participant/schema';
import { freePort } from '../../../support/ports.js';
import type { SqlConnection } from '../../../support/sql-connection.js';
import { closedLoop } from '../closed-loop.js';
import { sagaOf, transactionWork, withPool } from '../load/index.js';
import { startAsked } from '../processes.js';
import { type Bench, FULL_LOAD, type Scenario } from './scenario.js';

/** A row expires five seconds after it is written. */
const AGE_MS = 30 * 86_400_000 - 5_000;
const SAMPLE_MS = 10_000;
const SAMPLES = { early: 12, quick: 18, full: 60 };
const KEY = `whsec_${Buffer.alloc(32, 'key').toString('base64')}`;

export const cleanup: Scenario = {
  name: 'cleanup',
  title: 'the size of the tables during ten minutes in which records expire as fast as they are written',
  async run(bench) {
    const { ground, settings, figures, say } = bench;
    const [own, shop, port] = [await ground.database(), await ground.mariadbDatabase(), await freePort()];
    for (const statement of await schemaStatements({ database: 'mysql' })) await shop.connection.query(statement);
    await shop.connection.query(`CREATE TABLE stock (sku VARCHAR(50) PRIMARY KEY, available INT NOT NULL, sold INT NOT NULL);
      INSERT INTO stock VALUES ('tea', 1000000000, 0), ('cup', 1000000000, 0)`);
    const env = { ASSENT_PARTICIPANT_KEYS: `shop=${KEY}`, ASSENT_LOG_LEVEL: 'warn' };
    const { baseUrl } = await ground.coordinator(own.url, { shop: `http://127.0.0.1:${port}` }, { env });
    ground.started(await startAsked('moving-service', [String(port), shop.url, KEY, baseUrl]));
    await dateBack(own.connection, 'global_transaction', 'INSERT', ['created_at']);
    await dateBack(own.connection, 'global_transaction', 'UPDATE', ['finished_at']);
    await dateBack(shop.connection, 'branch_barrier', 'INSERT', ['begun_at', 'kept_at']);
    const saga = sagaOf(['tea', 'cup'].map((sku) => ({ id: sku, contract: 'shop.sell', payload: { sku } })));
    const rows = { coordinator: [] as number[], service: [] as number[] };
    let [sagas, failures] = [0, 0];
    await withPool(baseUrl, FULL_LOAD, async (pool) => {
      while (rows.service.length < SAMPLES[settings.isQuick ? 'quick' : 'full']) {
        const round = await closedLoop(FULL_LOAD, SAMPLE_MS, transactionWork(pool, saga));
        [sagas, failures] = [sagas + round.count, failures + round.failures];
        rows.coordinator.push(await countRows(own.connection, 'global_transaction'));
        rows.service.push(await countRows(shop.connection, 'branch_barrier'));
        say(`${sagas} sagas, rows of the coordinator ${rows.coordinator.at(-1)}, of the service ${rows.service.at(-1)}`);
      }
    });
    figures.add('cleanup.sagas', 'count', sagas);
    figures.add('cleanup.failures', 'count', failures);
    for (const [name, samples] of Object.entries(rows)) judge(bench, name, samples);
  },
};

/** The size rises and falls between the rounds of the cleanup, so the end is compared with the largest size of the first two minutes. */
function judge({ figures }: Bench, name: string, samples: readonly number[]): void {
  const [early, last = 0] = [samples.slice(0, SAMPLES.early), samples.at(-1)];
  figures.add(`cleanup.${name}.early_most_rows`, 'count', Math.max(...early));
  figures.add(`cleanup.${name}.two_minutes_rows`, 'count', early.at(-1) ?? null);
  figures.add(`cleanup.${name}.final_rows`, 'count', last);
  if (last > Math.max(...early)) throw new Error(`the table of the ${name} has grown from ${Math.max(...early)} to ${last} rows`);
}

async function dateBack(connection: SqlConnection, table: string, event: 'INSERT' | 'UPDATE', columns: readonly string[]): Promise<void> {
  const isFresh = (column: string) => `NEW.${column} > ${Date.now() - AGE_MS / 2}`;
  const changes = columns.map((column) => `NEW.${column} = NEW.${column} - CASE WHEN ${isFresh(column)} THEN ${AGE_MS} ELSE 0 END`);
  const trigger = `CREATE TRIGGER date_back_${event} BEFORE ${event} ON ${table} FOR EACH ROW`;
  await connection.query(
    connection.dialect === 'mysql'
      ? `${trigger} SET ${changes.join(', ')}`
      : `CREATE FUNCTION date_back_${event}() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN ${changes.join('; ')}; RETURN NEW; END';
         ${trigger} EXECUTE FUNCTION date_back_${event}()`,
  );
}

async function countRows(connection: SqlConnection, table: string): Promise<number> {
  const [[row]] = await connection.query(`SELECT COUNT(*) AS amount FROM ${table}`);
  return Number(row?.amount);
}
