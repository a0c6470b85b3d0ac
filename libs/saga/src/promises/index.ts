/** Everything that the library observes about promises, or infers from them. */
export type { Owner, Promises, Usage } from './promises.js';
export { missingHooksWarning } from './runtime.js';
export { isInSagaFunction, watchPromises } from './watcher.js';
