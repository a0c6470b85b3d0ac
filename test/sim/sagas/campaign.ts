/** `npm run sim -- --programs N`: checks generated saga programs against the reference. */
import { answerNext } from '@assent/client';
import { Differential } from './differential.js';

const MAX_STORIES = 3;

/** Returns the exit code. */
export async function checkPrograms(from: number, count: number, say: (line: string) => void): Promise<number> {
  const differential = new Differential(answerNext);
  const { counts, failures } = differential;
  for (let seed = from; seed < from + count; seed += 1) {
    await differential.check(seed);
    for (const { verdict, story } of failures.filter((failure) => failure.seed === seed)) {
      say(`${verdict}: npm run sim -- --programs 1 --from ${seed}`);
      if (failures.length <= MAX_STORIES) say(story);
    }
  }
  for (const verdict of Object.keys(counts).sort()) say(`  ${counts[verdict]} ${verdict}`);
  say(`  ${differential.continuations} continuations compared with a real call`);
  say(`${count} saga programs checked, ${failures.length} violations`);
  return failures.length === 0 ? 0 : 1;
}
