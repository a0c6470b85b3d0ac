/**
 * The migrations of event consumers: the inbox (`outcome_inbox` and `outcome_newest`, which `inbox.ts` explains) and dead letters.
 * Released migrations never change: add a new one.
 */
import type { MigrationInterface, QueryRunner } from 'typeorm';
import { changeTables, createTables, type Statements, statementsFor } from './table-schemas.migration.js';

const ascii = 'CHARACTER SET ascii COLLATE ascii_bin';
const text = 'CHARACTER SET utf8mb4 COLLATE utf8mb4_bin';

/** Gids are compared as bytes, as in the barrier's table. */
const createInbox: Statements = {
  mysql: [
    `CREATE TABLE outcome_inbox (
  consumer VARCHAR(64) ${ascii} NOT NULL,
  gid VARBINARY(64) NOT NULL,
  version INT UNSIGNED NOT NULL,
  handled_at BIGINT NOT NULL,
  PRIMARY KEY (consumer, gid, version),
  KEY outcome_inbox_handled_at (handled_at)
) ENGINE = InnoDB`,
    `CREATE TABLE outcome_newest (
  consumer VARCHAR(64) ${ascii} NOT NULL,
  gid VARBINARY(64) NOT NULL,
  version INT UNSIGNED NOT NULL,
  handled_at BIGINT NOT NULL,
  PRIMARY KEY (consumer, gid),
  KEY outcome_newest_handled_at (handled_at)
) ENGINE = InnoDB`,
    `CREATE TABLE dead_letter (
  consumer VARCHAR(64) ${ascii} NOT NULL,
  id VARCHAR(128) ${ascii} NOT NULL,
  subject VARCHAR(1536) ${text} NOT NULL,
  body MEDIUMTEXT ${text} NOT NULL,
  attempts INT UNSIGNED NOT NULL,
  cause VARCHAR(4096) ${text} NOT NULL,
  state VARCHAR(16) ${ascii} NOT NULL,
  note VARCHAR(1024) ${text} NOT NULL,
  failed_at BIGINT NOT NULL,
  ended_at BIGINT NULL,
  PRIMARY KEY (consumer, id),
  KEY dead_letter_state (state, consumer, id),
  KEY dead_letter_ended_at (ended_at)
) ENGINE = InnoDB`,
  ],
  postgres: [
    `CREATE TABLE outcome_inbox (
  consumer VARCHAR(64) COLLATE "C" NOT NULL,
  gid VARCHAR(64) COLLATE "C" NOT NULL,
  version INTEGER NOT NULL,
  handled_at BIGINT NOT NULL,
  PRIMARY KEY (consumer, gid, version)
)`,
    'CREATE INDEX outcome_inbox_handled_at ON outcome_inbox (handled_at)',
    `CREATE TABLE outcome_newest (
  consumer VARCHAR(64) COLLATE "C" NOT NULL,
  gid VARCHAR(64) COLLATE "C" NOT NULL,
  version BIGINT NOT NULL,
  handled_at BIGINT NOT NULL,
  PRIMARY KEY (consumer, gid)
)`,
    'CREATE INDEX outcome_newest_handled_at ON outcome_newest (handled_at)',
    `CREATE TABLE dead_letter (
  consumer VARCHAR(64) COLLATE "C" NOT NULL,
  id VARCHAR(128) COLLATE "C" NOT NULL,
  subject VARCHAR(1536) NOT NULL,
  body TEXT NOT NULL,
  attempts INTEGER NOT NULL,
  cause VARCHAR(4096) NOT NULL,
  state VARCHAR(16) NOT NULL,
  note VARCHAR(1024) NOT NULL,
  failed_at BIGINT NOT NULL,
  ended_at BIGINT NULL,
  PRIMARY KEY (consumer, id)
)`,
    'CREATE INDEX dead_letter_state ON dead_letter (state, consumer, id)',
    'CREATE INDEX dead_letter_ended_at ON dead_letter (ended_at)',
  ],
  sqlite: [
    `CREATE TABLE outcome_inbox (
  consumer TEXT NOT NULL,
  gid TEXT NOT NULL,
  version INTEGER NOT NULL,
  handled_at INTEGER NOT NULL,
  PRIMARY KEY (consumer, gid, version)
)`,
    'CREATE INDEX outcome_inbox_handled_at ON outcome_inbox (handled_at)',
    `CREATE TABLE outcome_newest (
  consumer TEXT NOT NULL,
  gid TEXT NOT NULL,
  version INTEGER NOT NULL,
  handled_at INTEGER NOT NULL,
  PRIMARY KEY (consumer, gid)
)`,
    'CREATE INDEX outcome_newest_handled_at ON outcome_newest (handled_at)',
    `CREATE TABLE dead_letter (
  consumer TEXT NOT NULL,
  id TEXT NOT NULL,
  subject TEXT NOT NULL,
  body TEXT NOT NULL,
  attempts INTEGER NOT NULL,
  cause TEXT NOT NULL,
  state TEXT NOT NULL,
  note TEXT NOT NULL,
  failed_at INTEGER NOT NULL,
  ended_at INTEGER NULL,
  PRIMARY KEY (consumer, id)
)`,
    'CREATE INDEX dead_letter_state ON dead_letter (state, consumer, id)',
    'CREATE INDEX dead_letter_ended_at ON dead_letter (ended_at)',
  ],
};

/** Creates the tables that event handlers need: `outcome_inbox`, `outcome_newest` and `dead_letter`. */
export class CreateOutcomeTables1764000000100 implements MigrationInterface {
  readonly name = 'CreateOutcomeTables1764000000100';

  async up(runner: QueryRunner): Promise<void> {
    await createTables(runner, statementsFor(runner, createInbox));
  }

  async down(runner: QueryRunner): Promise<void> {
    await changeTables(runner, ['DROP TABLE dead_letter', 'DROP TABLE outcome_newest', 'DROP TABLE outcome_inbox']);
  }
}

/**
 * Widens the column `version` of `outcome_newest`, an inbox (event deduplication) table, to a BIGINT, so that it can hold the sequence
 * number (`seq`) of an event that a service has published. SQLite and PostgreSQL need no change, because the column is already wide enough
 * there.
 */
export class WidenNewestVersion1767000000100 implements MigrationInterface {
  readonly name = 'WidenNewestVersion1767000000100';

  async up(runner: QueryRunner): Promise<void> {
    if (!isMysql(runner)) return;
    await runner.query('ALTER TABLE outcome_newest MODIFY version BIGINT UNSIGNED NOT NULL');
  }

  async down(runner: QueryRunner): Promise<void> {
    if (!isMysql(runner)) return;
    await runner.query('ALTER TABLE outcome_newest MODIFY version INT UNSIGNED NOT NULL');
  }
}

function isMysql({ dataSource }: QueryRunner): boolean {
  return ['mariadb', 'mysql'].includes(dataSource.options.type);
}

/** Earlier releases keep working with the changed tables, and leave the new columns NULL in the rows that they write. */
const addEventSources: Statements = {
  mysql: [
    `ALTER TABLE outcome_inbox ADD COLUMN event_id VARCHAR(320) ${ascii} NULL`,
    `ALTER TABLE outcome_newest ADD COLUMN source VARCHAR(255) ${ascii} NULL, ADD COLUMN published_at BIGINT NULL, ADD COLUMN appended_at BIGINT NULL`,
    `ALTER TABLE dead_letter MODIFY id VARCHAR(320) ${ascii} NOT NULL`,
  ],
  postgres: [
    'ALTER TABLE outcome_inbox ADD COLUMN event_id VARCHAR(320) COLLATE "C" NULL',
    'ALTER TABLE outcome_newest ADD COLUMN source VARCHAR(255) COLLATE "C" NULL, ADD COLUMN published_at BIGINT NULL, ADD COLUMN appended_at BIGINT NULL',
    'ALTER TABLE dead_letter ALTER COLUMN id TYPE VARCHAR(320) COLLATE "C"',
  ],
  sqlite: [
    'ALTER TABLE outcome_inbox ADD COLUMN event_id TEXT NULL',
    'ALTER TABLE outcome_newest ADD COLUMN source TEXT NULL',
    'ALTER TABLE outcome_newest ADD COLUMN published_at INTEGER NULL',
    'ALTER TABLE outcome_newest ADD COLUMN appended_at INTEGER NULL',
  ],
};

/**
 * Lets consumers distinguish the events of different services. It adds `outcome_inbox.event_id` and the columns of `outcome_newest` that
 * `inbox.ts` explains, and widens `dead_letter.id`.
 */
export class AddEventSources1767000000200 implements MigrationInterface {
  readonly name = 'AddEventSources1767000000200';

  async up(runner: QueryRunner): Promise<void> {
    await changeTables(runner, statementsFor(runner, addEventSources));
  }

  /** Leaves `dead_letter.id` as wide as it is, because longer ids may be stored. */
  async down(runner: QueryRunner): Promise<void> {
    const drops = ['source', 'published_at', 'appended_at'].map((column) => `ALTER TABLE outcome_newest DROP COLUMN ${column}`);
    await changeTables(runner, ['ALTER TABLE outcome_inbox DROP COLUMN event_id', ...drops]);
  }
}
