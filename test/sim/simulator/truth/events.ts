/** Checks the published events (L): one for each durable version that changed the status or what is parked or paused, and no other. */
import type { FlushBatch } from '@assent/engine';
import { type EventChange, eventOf, type Transaction, type TransactionEvent } from '@assent/protocol';
import type { Findings } from './findings.js';

/** An image that a flush has replaced. */
export interface Change {
  readonly gid: string;
  readonly version: number;
  /** `null` for a begin. */
  readonly before: Transaction | null;
  readonly after: Transaction;
}

/** Compares the events of a committed flush with its changes, as read back from the database. */
export function judgeEvents(findings: Findings, { events }: FlushBatch, changes: readonly Change[]): void {
  const written = new Map(events.map((row) => [row.gid, row]));
  for (const { gid, version, before, after } of changes) {
    const expected = eventOf(before, after, { version, atMs: 0, participantOf: () => '' });
    const row = written.get(gid);
    if (expected === null) {
      if (row !== undefined) findings.add('L', gid, `version ${version} has an event, but changed nothing that needs one`);
    } else if (row === undefined) {
      findings.add('L', gid, `version ${version} has no event: ${inWords(expected.changes)}`);
    } else {
      const { changes: found } = JSON.parse(row.body) as TransactionEvent;
      const isSame = row.version === version && row.status === after.status && inWords(found) === inWords(expected.changes);
      if (!isSame)
        findings.add(
          'L',
          gid,
          `the event of version ${version} says ${row.version} ${row.status} ${inWords(found)}, not ${inWords(expected.changes)}`,
        );
    }
  }
}

function inWords(changes: readonly EventChange[]): string {
  return changes.map((change) => Object.values(change).join(' ')).join(', ');
}
