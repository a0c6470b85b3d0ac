/** The end of an initiator whose local transaction decides, as with `commitWith`. It can stall or disappear between any two steps. */
import { type BranchDefinition, commitBranch } from '@assent/protocol';
import type { SimRandom } from '../kernel/index.js';
import type { Service } from '../participant/service.js';
import type { Api } from './api.js';

/** How long it may repeat a failed COMMIT. */
const RETRY_FOR_MS = 1_500;
/** Longer than the deadlines of most policies. */
const LONG_STALL_MS = 5_000;
/** The local transaction of a killed service may never return. */
const GIVE_UP_AFTER_MS = 8_000;

interface CommitterContext {
  readonly api: Api;
  readonly random: SimRandom;
  readonly nowMs: () => number;
  readonly service: Service;
  /** Returns whether the coordinator has acknowledged the registration. */
  readonly register: (pivot: BranchDefinition) => Promise<boolean>;
  readonly submit: (branches: readonly string[]) => Promise<void>;
  readonly abort: () => Promise<void>;
}

export async function commitLocally(gid: string, after: readonly string[], context: CommitterContext): Promise<void> {
  const { api, random, nowMs, service } = context;
  const untilMs = Math.round(nowMs() + RETRY_FOR_MS);
  const call = { endpoint: { contract: `${service.name}.check` }, payload: JSON.stringify({ untilMs }), run: 'coordinator' } as const;
  const pivot = { id: commitBranch, ...call, after, compensate: 'default', pivot: true, hash: 'hash of the pivot' } as const;
  const stall = () => api.pause(random.between(0, random.pick([5, 5, 5, 500, LONG_STALL_MS])));
  const mayCommit = async () => {
    await stall();
    const isAcknowledged = await context.register(pivot);
    await stall();
    return isAcknowledged && !random.chance(0.2);
  };
  const runOnce = () => Promise.race([service.commitWith(gid, pivot.payload, mayCommit), api.pause(GIVE_UP_AFTER_MS).then(() => false)]);
  const hasCommitted = (await runOnce()) || (random.chance(0.5) && (await runOnce()));
  if (random.chance(0.4)) return;
  await (hasCommitted ? context.submit([...after, commitBranch]) : context.abort());
}
