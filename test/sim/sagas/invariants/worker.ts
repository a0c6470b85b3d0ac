/** One thread of a campaign. It checks its share of the seeds, and reports each violation at once and its counts at the end. */
import { parentPort, workerData } from 'node:worker_threads';
import { currentBuild, hasRelease, releasedBuild } from './builds.js';
import { checkEffects } from './effects.js';
import { Invariants, type Violation } from './invariants.js';
import { checkTries } from './tries.js';

export interface Share {
  readonly from: number;
  readonly to: number;
  readonly step: number;
}

export type Message = { readonly violation: Violation } | { readonly counts: Invariants['counts'] };

const { from, to, step } = workerData as Share;
const post = (message: Message) => parentPort!.postMessage(message);
const invariants = new Invariants(currentBuild, hasRelease() ? releasedBuild() : undefined);
for (let seed = from; seed < to; seed += step) {
  await invariants.check(seed);
  await invariants.checkSlip(seed);
  await checkEffects(invariants, seed);
  await checkTries(invariants, seed);
  for (const violation of invariants.violations.splice(0)) post({ violation });
}
post({ counts: invariants.counts });
