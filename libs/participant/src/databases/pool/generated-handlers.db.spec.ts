/** Runs generated handlers on the plain drivers. `test/clients` runs them on the clients that need further packages. */
import { createPool } from 'mysql2/promise';
import { Pool } from 'pg';
import { describeOn, inMatrix, mariadb, mysqlServer, postgres, type TestServer } from '../../../../../test/support/databases.js';
import { checkHandlersOn } from '../../../test/support/generated-handlers/index.js';
import type { Sql } from '../../../test/support/plain-pools.js';
import { guardPool, poolDatabase } from './index.js';

function suite(server: TestServer): void {
  it('write exactly once if they succeed, otherwise not at all, and never reject because the database fails', async () => {
    const open = (url: string) => {
      const pool =
        server.type === 'postgres'
          ? guardPool(new Pool({ connectionString: url, max: 5 }))
          : guardPool(createPool({ uri: url, connectionLimit: 5 }));
      const isolationLevel = server.type === 'postgres' ? 'READ COMMITTED' : 'REPEATABLE READ';
      return { database: { ...poolDatabase<Sql>(pool), isolationLevel } as const, client: pool as Sql, close: () => pool.end() };
    };
    const database = await server.createDatabase('assent_generated');
    await checkHandlersOn<Sql, Sql>(database.url, { open, execute: (through, sql) => through.query(sql) }).finally(() => database.drop());
  });
}

describeOn(postgres, 'generated handlers with pg', suite);
describeOn([mariadb, inMatrix(mysqlServer)], 'generated handlers with mysql2', suite);
