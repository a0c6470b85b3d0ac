import { queryOwn, type Statements } from '../../core/sql/index.js';
import type { OutboxMessage } from './message.js';
import { placeholders } from './start-message.js';

/**
 * Updates the rows of messages that an earlier transaction has read. `update` ends where a condition can follow. The ids are compared too,
 * because a database that has lost these rows in a failover gives their `seq` to new messages. Index: primary.
 */
export async function updateMessages(
  statements: Statements,
  messages: readonly Pick<OutboxMessage, 'seq' | 'id'>[],
  update: string,
  values: readonly unknown[],
): Promise<void> {
  if (messages.length === 0) return;
  const sql = `${update} seq IN (${placeholders(messages)}) AND id IN (${placeholders(messages)})`;
  await queryOwn(statements, sql, [...values, ...messages.map(({ seq }) => seq), ...messages.map(({ id }) => id)]);
}
