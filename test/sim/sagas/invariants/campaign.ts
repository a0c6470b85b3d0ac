/** `npm run sim -- --invariants N`: checks the invariants on generated saga programs, with a thread for each core. */
import { once } from 'node:events';
import { availableParallelism } from 'node:os';
import { Worker } from 'node:worker_threads';
import { hasRelease, RELEASE } from './builds.js';
import type { Message, Share } from './worker.js';

const MAX_STORIES = 3;
/** Each thread has to warm up, which is not worthwhile for fewer programs. */
const MIN_SHARE = 1_000;
/** Nearly all objects die with their run, so a large young generation saves collections. */
const resourceLimits = { maxYoungGenerationSizeMb: 192 };

/** Returns the exit code. */
export async function checkInvariants(from: number, count: number, say: (line: string) => void): Promise<number> {
  if (!hasRelease()) say(`NOT COVERED: the history of this checkout lacks ${RELEASE}, so nothing is compared with the released build`);
  const startedMs = Date.now();
  const counts: Record<string, number> = {};
  let violations = 0;
  const receive = (message: Message) => {
    if ('counts' in message) {
      for (const [verdict, times] of Object.entries(message.counts)) counts[verdict] = (counts[verdict] ?? 0) + times;
      return;
    }
    const { invariant, detail, seed, story } = message.violation;
    say(`FAILED ${invariant}: ${detail}: npm run sim -- --invariants 1 --from ${seed}`);
    if (++violations <= MAX_STORIES) say(story);
  };
  const threads = Math.min(availableParallelism(), Math.ceil(count / MIN_SHARE));
  const work = (index: number) => {
    const workerData: Share = { from: from + index, to: from + count, step: threads };
    return once(new Worker(new URL('worker.js', import.meta.url), { workerData, resourceLimits }).on('message', receive), 'exit');
  };
  await Promise.all(Array.from({ length: threads }, (_, index) => work(index)));
  for (const verdict of Object.keys(counts).sort()) say(`  ${counts[verdict]} ${verdict}`);
  const seconds = ((Date.now() - startedMs) / 1_000).toFixed(0);
  say(`${counts.programs ?? 0} saga programs checked against the invariants, ${violations} violations, ${seconds} s`);
  return violations === 0 && (counts.programs ?? 0) === count ? 0 : 1;
}
