/** Adds the index by which transactions are found by their tags (docs/internals/storage.md#tags). Immutable. */
import type { MigrationInterface, QueryRunner } from 'typeorm';
import { createTable } from './tables.js';

export class Tags1764000000022 implements MigrationInterface {
  readonly name = 'Tags1764000000022';

  async up(queryRunner: QueryRunner): Promise<void> {
    const columns = { created_at: 'bigint', gid: 'id', tag_hash: 'id', value_hash: 'id' } as const;
    await createTable(queryRunner, { name: 'transaction_tag', columns, primaryKey: ['created_at', 'gid', 'tag_hash'] });
    const isMysql = ['mysql', 'mariadb'].includes(queryRunner.dataSource.options.type);
    // MySQL has no IF NOT EXISTS for an index.
    const existing = isMysql ? ((await queryRunner.query('SHOW INDEX FROM transaction_tag')) as { Key_name: string }[]) : [];
    for (const part of ['tag', 'value']) {
      if (existing.some(({ Key_name: name }) => name === `by_${part}`)) continue;
      const index = `${isMysql ? '' : 'IF NOT EXISTS transaction_tag_'}by_${part}`;
      await queryRunner.query(`CREATE INDEX ${index} ON transaction_tag (${part}_hash, created_at, gid)`);
    }
  }

  async down(): Promise<void> {
    throw new Error('This migration is not reverted: without the table, an erasure by tag would miss transactions');
  }
}
