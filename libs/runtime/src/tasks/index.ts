/**
 * Work that a process repeats: `PeriodicTask` at an interval, and `RelayLoop` whenever there are messages to send. `CachedRead` and `Batcher` let
 * many requests share one piece of work.
 */

export { Batcher } from './batcher.js';
export { CachedRead } from './cached-read.js';
export { type Batches, CleanupTask, withoutPauses } from './cleanup-task.js';
export { PeriodicTask, type TaskParts } from './periodic-task.js';
export { chainsOf, type LoopClock, type LoopOptions, Outage, RelayLoop, type RoundEnd } from './relay-loop.js';
