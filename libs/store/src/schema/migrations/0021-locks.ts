/** Adds the holders of locks and the tickets of their waiters. `id` is a hash of the lock's name and its principal. Immutable. */
import type { MigrationInterface, QueryRunner } from 'typeorm';
import { createTable } from './tables.js';

export class Locks1764000000021 implements MigrationInterface {
  readonly name = 'Locks1764000000021';

  async up(queryRunner: QueryRunner): Promise<void> {
    await createTable(queryRunner, { name: 'transaction_lock', columns: { id: 'id', holder: 'id' }, primaryKey: ['id'] });
    await createTable(queryRunner, { name: 'lock_ticket', columns: { gid: 'id', id: 'id', ticket: 'bigint' }, primaryKey: ['gid', 'id'] });
    const isMysql = ['mysql', 'mariadb'].includes(queryRunner.dataSource.options.type);
    // MySQL has no IF NOT EXISTS for an index.
    if (isMysql && ((await queryRunner.query("SHOW INDEX FROM lock_ticket WHERE Key_name = 'by_ticket'")) as unknown[]).length > 0) return;
    await queryRunner.query(`CREATE INDEX ${isMysql ? '' : 'IF NOT EXISTS lock_ticket_'}by_ticket ON lock_ticket (id, ticket, gid)`);
  }

  async down(): Promise<void> {
    throw new Error('This migration is not reverted: transactions hold the locks in the table');
  }
}
