/** A read that decides an answer must not go to a replica, where TypeORM's `replication` would send it, and which may lag. */
import type { DataSource, EntityManager } from 'typeorm';

/** Unlike a transaction, which also uses the primary, it costs no further statements. */
export async function readPrimary<T>(dataSource: DataSource, read: (manager: EntityManager) => Promise<T>): Promise<T> {
  const runner = dataSource.createQueryRunner('master');
  try {
    return await read(runner.manager);
  } finally {
    await runner.release();
  }
}
