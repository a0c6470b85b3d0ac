/** The SQL by which an operator learns whether the local transaction of a `commitWith` has committed. It runs on every database. */
import type { Transaction } from '../../data/types.js';
import { COMMIT_BRANCH, localServiceOf } from '../../parts/branch-name.js';
import { CopyButton } from '../../parts/copy-button.js';

export function LocalCommitQuery({ tx }: { readonly tx: Transaction }) {
  const service = localServiceOf(tx);
  // A gid contains no quotes.
  const sql = [
    "SELECT CASE WHEN COUNT(*) > 0 THEN 'succeeded' ELSE 'failed' END",
    'FROM branch_barrier',
    `WHERE gid = '${tx.gid}'`,
    `  AND branch = '${COMMIT_BRANCH}' AND op = 'try' AND outcome = 'succeeded';`,
  ].join('\n');
  return (
    <>
      <label className="field">
        Query for the database of {service}
        <textarea readOnly rows={4} wrap="off" value={sql} onFocus={({ currentTarget }) => currentTarget.select()} />
        <small>Stop all instances of {service}, run this on its primary database, and choose the outcome that it returns.</small>
      </label>
      <CopyButton text={sql} label="Copy the query" />
    </>
  );
}
