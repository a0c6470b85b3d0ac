/** The migrations of the inventory. Ids are compared byte by byte. Released migrations never change: add a new one. */
import type { MigrationInterface, QueryRunner } from 'typeorm';

/** The units of each SKU, and their movements. */
export class CreateStock1764000000001 implements MigrationInterface {
  async up(runner: QueryRunner): Promise<void> {
    const id = runner.dataSource.options.type === 'better-sqlite3' ? 'VARCHAR(64)' : 'VARCHAR(64) CHARACTER SET ascii COLLATE ascii_bin';
    const now =
      runner.dataSource.options.type === 'better-sqlite3'
        ? "TEXT NOT NULL DEFAULT (strftime('%Y-%m-%d %H:%M:%f', 'now'))"
        : 'DATETIME(3) NOT NULL DEFAULT CURRENT_TIMESTAMP(3)';
    await runner.query(`CREATE TABLE stock (
      sku ${id} NOT NULL PRIMARY KEY,
      available BIGINT NOT NULL CHECK (available >= 0),
      reserved BIGINT NOT NULL CHECK (reserved >= 0),
      sold BIGINT NOT NULL CHECK (sold >= 0)
    )`);
    await runner.query(`CREATE TABLE stock_movement (
      gid ${id} NOT NULL,
      branch ${id} NOT NULL,
      op VARCHAR(16) NOT NULL,
      sku ${id} NOT NULL,
      quantity BIGINT NOT NULL,
      moved_at ${now},
      PRIMARY KEY (gid, branch, op, sku)
    )`);
  }

  async down(runner: QueryRunner): Promise<void> {
    await runner.query('DROP TABLE stock_movement');
    await runner.query('DROP TABLE stock');
  }
}

const places = ['available', 'reserved', 'sold', 'inspection', 'written_off'];

/** How each operation of the previous version changed the stock by the quantity of its movement. */
const changes = {
  available: "WHEN 'cancel' THEN quantity WHEN 'compensate' THEN quantity WHEN 'confirm' THEN 0 ELSE -quantity",
  reserved: "WHEN 'try' THEN quantity WHEN 'confirm' THEN -quantity WHEN 'cancel' THEN -quantity ELSE 0",
  sold: "WHEN 'confirm' THEN quantity WHEN 'action' THEN quantity WHEN 'compensate' THEN -quantity ELSE 0",
};

/**
 * Each unit of a SKU is in one place: available, reserved or sold. This migration adds the places `inspection` and `written_off`, and
 * movements record the change of each place instead of one quantity. Each existing SKU gets an opening movement with what its old movements
 * do not explain, so that the stock equals the sum of its movements. That includes the units of old movements that show a quantity of 0.
 */
export class AddPlaces1767000000201 implements MigrationInterface {
  readonly name = 'AddPlaces1767000000201';

  async up(runner: QueryRunner): Promise<void> {
    const isSqlite = runner.dataSource.options.type === 'better-sqlite3';
    const id = isSqlite ? 'VARCHAR(64)' : 'VARCHAR(64) CHARACTER SET ascii COLLATE ascii_bin';
    const text = isSqlite ? 'VARCHAR(500)' : 'VARCHAR(500) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin';
    const ofStock = ['inspection', 'written_off'].map((place) => `ADD COLUMN ${place} BIGINT NOT NULL DEFAULT 0 CHECK (${place} >= 0)`);
    const ofMovements = [
      ...places.map((place) => `ADD COLUMN ${place} BIGINT NOT NULL DEFAULT 0`),
      `ADD COLUMN order_id ${id} NULL`,
      `ADD COLUMN reason ${text} NULL`,
      `ADD COLUMN changed_by ${id} NULL`,
      'ADD COLUMN begun_at BIGINT NOT NULL DEFAULT 0',
    ];
    await alter(runner, 'stock', ofStock);
    await alter(runner, 'stock_movement', ofMovements);
    const filled = Object.entries(changes).map(([place, change]) => `${place} = CASE op ${change} END`);
    await runner.query(`UPDATE stock_movement SET ${filled.join(', ')}`);
    // Instances of the previous version write this column, so from here on they can no longer change the stock, and the opening movements
    // are complete.
    await alter(runner, 'stock_movement', ['DROP COLUMN quantity']);
    await runner.query('CREATE INDEX stock_movement_begun_at ON stock_movement (begun_at)');
    await runner.query(`INSERT INTO stock_movement (gid, branch, op, sku, available, reserved, sold)
      SELECT 'opening', stock.sku, 'open', stock.sku, stock.available - COALESCE(moved.available, 0),
        stock.reserved - COALESCE(moved.reserved, 0), stock.sold - COALESCE(moved.sold, 0)
      FROM stock LEFT JOIN (
        SELECT sku, SUM(available) AS available, SUM(reserved) AS reserved, SUM(sold) AS sold FROM stock_movement GROUP BY sku
      ) AS moved ON moved.sku = stock.sku`);
  }

  async down(runner: QueryRunner): Promise<void> {
    const isSqlite = runner.dataSource.options.type === 'better-sqlite3';
    await runner.query("DELETE FROM stock_movement WHERE gid = 'opening'");
    await runner.query(isSqlite ? 'DROP INDEX stock_movement_begun_at' : 'DROP INDEX stock_movement_begun_at ON stock_movement');
    const dropped = [...places, 'order_id', 'reason', 'changed_by', 'begun_at'].map((column) => `DROP COLUMN ${column}`);
    await alter(runner, 'stock_movement', [...dropped, 'ADD COLUMN quantity BIGINT NOT NULL DEFAULT 0']);
    await alter(runner, 'stock', ['DROP COLUMN inspection', 'DROP COLUMN written_off']);
  }
}

/** MySQL gets one statement, which makes all changes or none, because `resumable` skips those that have run. SQLite needs several. */
async function alter(runner: QueryRunner, table: string, changes: readonly string[]): Promise<void> {
  const statements = runner.dataSource.options.type === 'better-sqlite3' ? changes : [changes.join(', ')];
  for (const change of statements) await runner.query(`ALTER TABLE ${table} ${change}`);
}

/**
 * Adds tables for units that are reserved until an order is paid (`stock_hold`), for returned units about which the merchant decides
 * (`inspection`), and for the merchant's requests with their answers, so that repeated requests get the same answer (`merchant_request`).
 */
export class KeepUnitsOfOrders1767000000202 implements MigrationInterface {
  readonly name = 'KeepUnitsOfOrders1767000000202';

  async up(runner: QueryRunner): Promise<void> {
    const isSqlite = runner.dataSource.options.type === 'better-sqlite3';
    const ascii = isSqlite ? '' : 'CHARACTER SET ascii COLLATE ascii_bin';
    const id = `VARCHAR(64) ${ascii} NOT NULL`;
    await runner.query(`CREATE TABLE stock_hold (
      order_id ${id},
      sku ${id},
      quantity BIGINT NOT NULL CHECK (quantity > 0),
      held_until BIGINT NOT NULL,
      PRIMARY KEY (order_id, sku)
    )`);
    // Only to find units that were not released in time: a message of the order service releases them when the time to pay ends.
    await runner.query('CREATE INDEX stock_hold_until ON stock_hold (held_until)');
    await runner.query(`CREATE TABLE inspection (
      order_id ${id},
      return_id ${id},
      sku ${id},
      quantity BIGINT NOT NULL CHECK (quantity > 0),
      restocked BIGINT NOT NULL DEFAULT 0 CHECK (restocked >= 0),
      written_off BIGINT NOT NULL DEFAULT 0 CHECK (written_off >= 0),
      is_open SMALLINT GENERATED ALWAYS AS (CASE WHEN restocked + written_off < quantity THEN 1 ELSE 0 END) STORED,
      PRIMARY KEY (order_id, return_id, sku),
      CHECK (restocked + written_off <= quantity)
    )`);
    await runner.query('CREATE INDEX inspection_open ON inspection (is_open, order_id, return_id, sku)');
    await runner.query(`CREATE TABLE merchant_request (
      request_key ${id} PRIMARY KEY,
      content_hash ${id},
      answer ${isSqlite ? 'TEXT' : 'TEXT CHARACTER SET utf8mb4 COLLATE utf8mb4_bin'} NOT NULL,
      requested_at BIGINT NOT NULL
    )`);
  }

  async down(runner: QueryRunner): Promise<void> {
    for (const table of ['merchant_request', 'inspection', 'stock_hold']) await runner.query(`DROP TABLE ${table}`);
  }
}

/** Adds a row that `POST /stock/rebuild` locks, so that two rebuilds run one after the other. */
export class RebuildStock1767000000203 implements MigrationInterface {
  readonly name = 'RebuildStock1767000000203';

  async up(runner: QueryRunner): Promise<void> {
    await runner.query('CREATE TABLE stock_rebuild (id INTEGER NOT NULL PRIMARY KEY, rebuilt_at BIGINT NOT NULL)');
    await runner.query('INSERT INTO stock_rebuild (id, rebuilt_at) VALUES (1, 0)');
  }

  async down(runner: QueryRunner): Promise<void> {
    await runner.query('DROP TABLE stock_rebuild');
  }
}
