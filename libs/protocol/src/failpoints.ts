/**
 * Failpoints are named points in the code at which a test can kill, stop or delay a process, to check recovery from a crash at exactly that
 * point. The simulator and real processes (`libs/runtime/src/failpoints`) share this list.
 */

/**
 * Every failpoint with the state at this moment and the expected recovery. A group commit is the database transaction that writes the rows
 * of many transactions; its first statement, the fence, fails if the node was declared dead.
 */
export const failpoints = {
  'engine.before-flush':
    'The rows of a group commit have been taken from the write queue, but nothing has been sent to the database. Callers that are ' +
    'waiting for these writes must learn either that the outcome is unknown or that nothing was stored.',
  'writer.after-fence':
    'The fencing statement of a group commit, which checks that the node may still write, has reached the database, but the rows and ' +
    'COMMIT have not. A node that is stopped here holds the lock on its own row in `coordinator_node`. Once the database server has ' +
    'ended the session of that node, other nodes must be able to declare it dead, and its commit must never succeed afterwards. While ' +
    'this failpoint is enabled, a group commit on MySQL or MariaDB is sent in two packets.',
  'writer.after-commit':
    'A group commit has succeeded, but no caller has received a response. The node that takes over must continue the accepted ' +
    'transactions, and retried requests must find them.',
  'driver.after-persist':
    'A transaction has been accepted and stored durably, but none of its branches has been called. The node that takes over must find it ' +
    'and complete it.',
  'driver.before-call':
    'A call to a participant is about to be sent. The node that takes over cannot know whether the call was sent, and must assume that ' +
    'it may have been.',
  'driver.after-call':
    'The response to a branch call has arrived, but has not been processed. The node that takes over calls the branch again, and the ' +
    'participant returns the response that is stored in its deduplication record.',
  'driver.before-decision-flush':
    'The decision to commit or abort has been made in memory, but is not durable. No call may depend on it yet, and the node that takes ' +
    'over may decide differently.',
  'ownership.after-declare':
    'This node has declared another node dead, but has not taken over any of its transactions. A third node, or this one after its ' +
    'restart, must take them over.',
  'ownership.between-chunks':
    'This node has claimed only some of the transactions of a dead node. If this node dies too, both the claimed and the unclaimed ' +
    'transactions must be taken over.',
  'drain.before-rest':
    'A node that is shutting down has stopped sending calls, but has not released its transactions. If it is killed here, other nodes ' +
    'must take them over as after any crash.',
  'barrier.after-insert':
    'The first deduplication record of a call has been inserted in a local transaction that is still open. It must be rolled back with ' +
    'the transaction. Otherwise a retried call would get a response for work that never happened.',
  'barrier.before-commit':
    'The deduplication records have been written and the handler has finished, but COMMIT has not been sent. The writes of both must be ' +
    'rolled back, and a retried call must run the handler again.',
  'barrier.after-commit':
    'The local transaction has committed, but the response has not been sent. A retried call must get the stored response, and must not ' +
    'take effect a second time.',
  'outbox.after-append':
    'A message has been appended to the outbox in a local transaction that is still open. The message must be rolled back with the ' +
    'transaction.',
  'outbox.after-commit':
    'A local transaction that appended a message to the outbox has committed, but the message has not been sent. Another instance, or ' +
    'this one after its restart, must send it.',
  'xa.before-commit':
    'XA COMMIT is about to be sent for a prepared branch. The branch must stay prepared, and a retried call must commit it.',
  'xa.after-commit':
    'XA COMMIT has succeeded, but the response has not been sent. A retried call no longer finds the prepared branch, and must learn ' +
    'from the deduplication record that the branch has committed.',
} as const satisfies Readonly<Record<string, string>>;

export type FailpointName = keyof typeof failpoints;

/** The code under test calls this at its failpoints. Synchronous, so that failpoints do not change the order of asynchronous work. */
export interface Failpoints {
  /** Called whenever a failpoint is reached. It may never return, or return late. */
  hit(name: FailpointName): void;
  /** Whether a test has enabled this failpoint. Only for `writer.after-fence`: the store then sends two packets instead of one. */
  isArmed(name: FailpointName): boolean;
}

/** No failpoint is enabled, as always in production. */
export const noFailpoints: Failpoints = Object.freeze({
  hit(): void {
    // Disabled.
  },
  isArmed: () => false,
});
