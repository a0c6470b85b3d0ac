/** Tells failures of the infrastructure from errors that a statement has caused. */

import { NoAnswerError } from '../../core/local/index.js';
import type { DatabaseKind } from '../../core/sql/index.js';
import { kindOfMysqlError } from './mysql.js';
import { kindOfPostgresError } from './postgres.js';

/** True if the connection has broken or timed out, or if its server has become unusable. */
export function isLostConnection(database: DatabaseKind, error: unknown): boolean {
  const kind = database === 'mysql' ? kindOfMysqlError(error) : kindOfPostgresError(error);
  return error instanceof NoAnswerError || kind === 'over' || kind === 'unfit';
}
