/** Repeats operator actions with the same id at different nodes until there is a final answer. */
import type { SimRandom } from '../kernel/index.js';
import type { Api, Reply, Request } from './api.js';

/** Limits the repetitions; takes longer than any outage. */
const TIMES = 60;
const AGAIN_AFTER_MS = [100, 900] as const;

/** A UUIDv7: time in milliseconds and random bits. */
export function newActionId(random: SimRandom, nowMs: number): string {
  const time = Math.floor(nowMs).toString(16).padStart(12, '0');
  const chance = () => random.int(0, 0xfff).toString(16).padStart(3, '0');
  return `${time.slice(0, 8)}-${time.slice(8)}-7${chance()}-8${chance()}-${chance()}${chance()}${chance()}${chance()}`;
}

/** `recorded` is repeated, too: the node that drives the transaction has not answered yet. */
export async function untilDone<T extends { readonly kind: string }>(api: Api, random: SimRandom, request: Request<T>): Promise<Reply<T>> {
  let reply: Reply<T> = { kind: 'silence' };
  for (let time = 0; time < TIMES; time += 1) {
    reply = await api.once(request);
    if (reply.kind === 'answered' ? reply.value.kind !== 'recorded' : reply.kind === 'refused' && !api.mayRepeat(reply.code)) break;
    await api.pause(random.between(...AGAIN_AFTER_MS));
  }
  return reply;
}
