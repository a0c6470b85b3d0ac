/** Creates the plans of sagas that use their journal; `participant/workflow.ts` runs them. */
import type { SimRandom } from '../kernel/index.js';
import type { BatchPlan } from '../participant/batch.js';
import { type SubscriptionPlan } from '../participant/subscription.js';
import { INLINE, type Member, type WorkflowPlan } from '../participant/workflow.js';

/** The signals for which plans wait. Each chain has its own, because only one wait per name may be open. */
export const SIGNALS = ['a', 'b', 'c'] as const;

/** About as long as a step takes under faults, so that either may win. */
const TIMER_MS = [0, 900] as const;

export class WorkflowMaker {
  constructor(
    private readonly random: SimRandom,
    private readonly shelves: Shelves,
  ) {}

  /** `service` serves the function. Only the outermost saga may have a pivot, because its children are held. */
  plan(service: string, depth = 0): WorkflowPlan {
    const { random } = this;
    const chains = SIGNALS.slice(0, random.int(1, depth === 0 ? 3 : 2)).map((chain) =>
      Array.from({ length: random.int(1, depth === 0 ? 3 : 2) }, (_, at) => this.members(chain, `${chain}${at}`, service, depth)).flat(),
    );
    const last: readonly Member[] = [
      ['pivot', { ...this.step(), pivot: true }],
      ['wait', { signal: 'a', timeoutMs: this.timerMs() }],
      ['mail', this.step()],
    ];
    return { mood: 'runs chains', chains, last: depth === 0 && random.chance(0.3) ? last.slice(0, random.int(1, 3)) : [] };
  }

  subscription(service: string): SubscriptionPlan {
    const child = { child: `${service}.checkout`, payload: this.plan(service, 2), detached: true };
    return {
      mood: 'subscribes',
      rounds: this.random.int(2, 4),
      timerMs: Math.ceil(this.timerMs() / 3),
      step: this.step(),
      child,
      read: [],
    };
  }

  batch(): BatchPlan {
    return { mood: 'collects', timerMs: this.timerMs(), step: this.step('shipping') };
  }

  private members(signal: string, id: string, service: string, depth: number): readonly Member[] {
    const { random } = this;
    const limit = random.pick([{}, {}, { timeoutMs: this.timerMs() }, { attempts: 1 }]);
    switch (random.pick(['step', 'step', 'inline', 'undo', 'sleep', 'wait', 'value', depth < 2 ? 'child' : 'step'] as const)) {
      case 'step':
        return [[id, { ...this.step(), ...limit }]];
      case 'inline':
        return [[INLINE + id, { inline: true, payload: this.step(service).payload, ...limit }]];
      case 'undo':
        return [
          [id, this.step()],
          [`${id}.undo`, { undo: id }],
        ];
      case 'sleep':
        return [[id, { sleepMs: this.timerMs() }]];
      case 'wait':
        return [[id, { signal, timeoutMs: this.timerMs() }]];
      case 'value':
        return [[id, { value: 1 }]];
      case 'child':
        return [[id, { child: `${service}.checkout`, payload: this.plan(service, depth + 1), ...limit }]];
    }
  }

  private step(service = this.random.pick([...this.shelves.keys()])) {
    return {
      contract: `${service}.work`,
      payload: { pool: this.random.pick(this.shelves.get(service)!), quantity: this.random.int(1, 3) },
    };
  }

  private timerMs(): number {
    return Math.round(this.random.between(...TIMER_MS));
  }
}

/** By service, its pools. */
export type Shelves = ReadonlyMap<string, readonly string[]>;
