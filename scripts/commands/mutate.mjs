/** `npm run mutate`: runs `stryker.mjs` under a guardian, because Stryker's workers would outlive an interrupted run. */
import { runGuarded } from '../guarded.mjs';

/** Exits with 1 if a score is below its floor. */
export function run(args) {
  runGuarded('stryker', args);
}
