/**
 * The migrations of the table `branch_barrier`, in which a participant records the ops of its branches. Phase 1 is the forward op, phase 2
 * the commit or rollback op, so the primary key admits only one of these two. Released migrations never change: add a new one.
 */
import type { MigrationInterface, QueryRunner } from 'typeorm';
import { changeTables, createTables, type Statements, statementsFor } from './table-schemas.migration.js';

/** Ids are bytes, because collations ignore case or trailing spaces (MySQL's `_bin` ones too). New index entries go to the end. */
const createTable: Statements = {
  mysql: [
    `CREATE TABLE branch_barrier (
  gid VARBINARY(64) NOT NULL,
  branch VARBINARY(64) NOT NULL,
  phase TINYINT UNSIGNED NOT NULL,
  op VARCHAR(16) CHARACTER SET ascii COLLATE ascii_bin NOT NULL,
  outcome VARCHAR(16) CHARACTER SET ascii COLLATE ascii_bin NOT NULL,
  result MEDIUMTEXT CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NULL,
  begun_at BIGINT NOT NULL,
  PRIMARY KEY (gid, branch, phase),
  KEY branch_barrier_begun_at (begun_at)
) ENGINE = InnoDB`,
  ],
  postgres: [
    `CREATE TABLE branch_barrier (
  gid VARCHAR(64) COLLATE "C" NOT NULL,
  branch VARCHAR(64) COLLATE "C" NOT NULL,
  phase SMALLINT NOT NULL,
  op VARCHAR(16) NOT NULL,
  outcome VARCHAR(16) NOT NULL,
  result TEXT,
  begun_at BIGINT NOT NULL,
  PRIMARY KEY (gid, branch, phase)
)`,
    'CREATE INDEX branch_barrier_begun_at ON branch_barrier (begun_at)',
  ],
  sqlite: [
    `CREATE TABLE branch_barrier (
  gid TEXT NOT NULL COLLATE BINARY,
  branch TEXT NOT NULL COLLATE BINARY,
  phase INTEGER NOT NULL,
  op TEXT NOT NULL,
  outcome TEXT NOT NULL,
  result TEXT,
  begun_at INTEGER NOT NULL,
  PRIMARY KEY (gid, branch, phase)
) WITHOUT ROWID`,
    'CREATE INDEX branch_barrier_begun_at ON branch_barrier (begun_at)',
  ],
};

/** Creates the table `branch_barrier`. It is part of `participantMigrations`, which services add to the migrations of their data source. */
export class CreateBranchBarrier1764000000000 implements MigrationInterface {
  readonly name = 'CreateBranchBarrier1764000000000';

  async up(runner: QueryRunner): Promise<void> {
    await createTables(runner, statementsFor(runner, createTable));
  }

  async down(runner: QueryRunner): Promise<void> {
    await changeTables(runner, ['DROP TABLE branch_barrier']);
  }
}

/**
 * Adds the column `kept_at`, the time at which a deduplication record was written. The column defaults to the time of this migration, so
 * existing rows count as written at that time.
 *
 * `readCompleteSince` reads this default from the database catalog to find the time since which the deduplication table is known to be
 * complete. Rows from before the migration may be missing, because earlier versions of the library deleted a row 30 days after its
 * transaction started, even if the transaction was unfinished.
 */
export class AddBarrierKeptAt1766100000000 implements MigrationInterface {
  readonly name = 'AddBarrierKeptAt1766100000000';

  async up(runner: QueryRunner): Promise<void> {
    const type = runner.dataSource.options.type === 'better-sqlite3' ? 'INTEGER' : 'BIGINT';
    await changeTables(runner, [`ALTER TABLE branch_barrier ADD COLUMN kept_at ${type} NOT NULL DEFAULT ${Date.now()}`]);
  }

  async down(runner: QueryRunner): Promise<void> {
    await changeTables(runner, ['ALTER TABLE branch_barrier DROP COLUMN kept_at']);
  }
}
