/** Times `await` in code that has nothing to do with Assent. The argument says what else its process does: `nothing`, `handlers` or `sagas`. */
import { answerNext } from '@assent/client';
import { runInContext, runRepeatable } from '@assent/context';

const AWAITS = 200_000;

async function useLibrary(): Promise<void> {
  const [use, gid] = [process.argv[2], 'bench'];
  if (use === 'handlers') await runInContext({ gid }, () => runRepeatable(async () => undefined));
  if (use === 'sagas') await answerNext(async () => ({}), '{"payload":{},"steps":{}}', { gid, begunAtMs: Date.now(), remainingMs: 3_000 });
}

async function microsecondsPerAwait(): Promise<number> {
  await useLibrary();
  const nothing = async () => undefined;
  const fromMs = performance.now();
  for (let count = 0; count < AWAITS; count += 1) await nothing();
  return ((performance.now() - fromMs) * 1_000) / AWAITS;
}

process.on('message', () => void microsecondsPerAwait().then((us) => process.send?.(us)));
process.send?.('ready');
