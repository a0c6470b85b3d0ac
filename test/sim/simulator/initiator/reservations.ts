/** Creates the plans of sagas that reserve with tries; `participant/reservation.ts` runs them. */
import type { SimRandom } from '../kernel/index.js';
import { ID, type ReservationPlan, type Stage } from '../participant/reservation.js';
import type { Shelves } from './workflows.js';

/** `repeatable` plans have neither timers nor relatives, so that a second start after a restore reaches the same outcome. */
export type Variety = 'any' | 'repeatable';

const MAX_DEPTH = 2;

export class ReservationMaker {
  private entries = 0;

  constructor(
    private readonly random: SimRandom,
    private readonly shelves: Shelves,
    /** The contract of the function. */
    private readonly contract: string,
    private readonly variety: Variety,
  ) {}

  /** The plan of a saga that makes its own decision. */
  plan(depth = 0): ReservationPlan {
    const { random } = this;
    const plan = this.heldPlan(depth);
    const continues = depth === 0 && this.variety === 'any' && random.chance(0.25);
    if (random.chance(0.4)) return continues ? { ...plan, end: this.plan(1) } : plan;
    const pivot = { members: { [ID.pivot]: { ...this.stepOrChild(depth), pivot: true } } };
    const later = Array.from({ length: random.int(0, 2) }, () => ({ members: { [this.id(ID.later)]: this.stepOrChild(depth) } }));
    return { ...plan, stages: [...plan.stages, pivot, ...later], end: continues ? this.plan(1) : 'return' };
  }

  private heldPlan(depth: number): ReservationPlan {
    const { random } = this;
    const stages = Array.from({ length: random.int(1, depth === 0 ? 2 : 1) }, () => this.stages(depth)).flat();
    const isLenient = this.variety === 'any' && random.chance(0.5);
    return { mood: 'reserves', stages, isLenient, end: random.chance(depth === 0 ? 0.3 : 0.08) ? 'throw' : 'return' };
  }

  private stages(depth: number): readonly Stage[] {
    const { random } = this;
    const members = this.undoable(depth);
    const timed = this.variety === 'any' ? (['race', 'race', 'undo', 'sleep'] as const) : [];
    switch (random.pick(['one', 'one', 'two', 'two', ...timed, ...(this.mayNest(depth) ? (['free'] as const) : [])] as const)) {
      case 'one':
        return [{ members }];
      case 'two':
        return [{ members: { ...members, ...this.undoable(depth) } }];
      case 'race': {
        const rival = random.chance(0.5) ? this.undoable(depth) : this.sleep();
        return [{ members: { ...members, ...rival }, losers: random.pick(['undo', 'undo', 'keep']) }];
      }
      case 'undo':
        return [{ members }, { members: { [this.id('undo.')]: { undo: Object.keys(members)[0] } } }];
      case 'sleep':
        return [{ members }, { members: this.sleep() }];
      case 'free': {
        const child = { child: this.contract, payload: this.plan(MAX_DEPTH), compensate: 'none' };
        const free = random.chance(0.5) ? { [this.id(ID.free)]: child } : { [this.id(ID.detached)]: { ...child, detached: true } };
        return [{ members }, { members: free }];
      }
    }
  }

  /** A try, a step or a held child. */
  private undoable(depth: number): Stage['members'] {
    const { random } = this;
    const limit = this.variety === 'any' && random.chance(0.25) && random.pick([{ timeoutMs: this.timerMs() }, { attempts: 1 }]);
    if (this.mayNest(depth) && random.chance(0.3))
      return { [this.id('child.')]: { child: this.contract, payload: this.heldPlan(depth + 1), ...limit } };
    return random.chance(0.75) ? { [this.id(ID.try)]: { ...this.step(), tcc: true, ...limit } } : { [this.id('step.')]: this.step() };
  }

  private stepOrChild(depth: number): object {
    if (!this.mayNest(depth) || this.random.chance(0.8)) return this.step();
    return { child: this.contract, payload: { ...this.heldPlan(MAX_DEPTH), isLenient: true, end: 'return' } };
  }

  private step(): object {
    const { random, shelves } = this;
    const service = random.pick([...shelves.keys()]);
    return { contract: `${service}.work`, payload: { pool: random.pick(shelves.get(service)!), quantity: random.int(1, 3) } };
  }

  private sleep(): Stage['members'] {
    return { [this.id('sleep.')]: { sleepMs: this.timerMs() } };
  }

  /** About as long as a call takes, either without faults or with them. */
  private timerMs(): number {
    return this.random.int(1, this.random.pick([30, 600]));
  }

  private mayNest(depth: number): boolean {
    return this.variety === 'any' && depth < MAX_DEPTH;
  }

  private id(start: string): string {
    this.entries += 1;
    return `${start}${this.entries}`;
  }
}
