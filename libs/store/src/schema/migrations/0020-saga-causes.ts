/** Adds the saga function, the step and the participant's own error to the rows of `attention` and `attempt_log`. Immutable. */
import type { MigrationInterface, QueryRunner } from 'typeorm';

const name = { mysql: 'VARCHAR(128)', postgres: 'text COLLATE "C"', sqlite: 'TEXT' };
const columns = [
  ['attention', 'saga', name],
  ['attention', 'step', name],
  ['attention', 'error_code', name],
  ['attention', 'repeats', { mysql: 'INT', postgres: 'integer', sqlite: 'INTEGER' }],
  ['attempt_log', 'error', { ...name, mysql: 'TEXT' }],
] as const;

export class SagaCauses1764000000020 implements MigrationInterface {
  readonly name = 'SagaCauses1764000000020';

  async up(queryRunner: QueryRunner): Promise<void> {
    const { type } = queryRunner.dataSource.options;
    const family = type === 'postgres' ? type : type === 'better-sqlite3' ? 'sqlite' : 'mysql';
    for (const [table, column, types] of columns) {
      if (family !== 'postgres' && (await queryRunner.hasColumn(table, column))) continue;
      await queryRunner.query(
        `ALTER TABLE ${table} ADD COLUMN ${family === 'postgres' ? 'IF NOT EXISTS ' : ''}${column} ${types[family]} NULL`,
      );
    }
  }

  async down(): Promise<void> {
    throw new Error('This migration is not reverted: running nodes write the columns');
  }
}
