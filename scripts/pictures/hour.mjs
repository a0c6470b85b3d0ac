/** The hour before the trouble, as the coordinator records it: orders came in steadily, and all participants answered. */
import { sqliteDriver } from '../../dist/libs/database/src/sqlite/driver.js';

const MINUTE_MS = 60_000;
/** Of a node that has stopped. */
const NODE = '1';

/** `path`: the database of the coordinator. `participants`: their names. */
export function recordHour(path, participants) {
  const database = new (sqliteDriver())(path);
  const write = database.prepare('INSERT INTO minute (at, node, body) VALUES (?, ?, ?)');
  const presentMs = Math.floor(Date.now() / MINUTE_MS) * MINUTE_MS;
  for (let minute = 1; minute <= 60; minute += 1) {
    write.run(presentMs - minute * MINUTE_MS, NODE, JSON.stringify(reportOf(minute, participants)));
  }
  database.close();
}

/** `bucket`: the duration bucket of the committed transactions. */
function flowOf(name, committed, rejected, bucket) {
  return {
    ...{ name, started: committed + rejected, committed, committedAtMs: 0, invalidPayloads: 0, faults: [], steps: [] },
    aborts: { rejection: { count: rejected, startedMs: Date.now() } },
    durations: { [bucket]: committed, [bucket + 4]: rejected },
  };
}

function reportOf(minute, participants) {
  const about = (number) => Math.round(number * (1 + 0.07 * Math.sin(minute / 4) + 0.05 * Math.sin(minute * 2.3)));
  const callsOf = (name) => [name, { answered: about(150), refused: about(9), failed: 0, p99Ms: about(14 + name.length) }];
  return {
    ...{ committed: about(110), aborted: { OUT_OF_STOCK: about(7), INSUFFICIENT_FUNDS: about(9) }, mixed: 0, integrityAlarms: 0 },
    ...{ decidedP99Ms: about(38), flushP99Ms: about(6), calls: Object.fromEntries(participants.map(callsOf)) },
    ...{ callsInFlight: 0, eventsSinceMs: null, participants: [] },
    flows: [flowOf('checkout', about(90), about(14), 15), flowOf('refund', about(12), about(2), 19), flowOf('renewal', about(8), 0, 22)],
  };
}
