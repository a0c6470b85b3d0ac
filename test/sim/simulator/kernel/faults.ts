/**
 * The faults of a run. Each class has its own random stream. A seed disables whole classes and varies the frequency of the others (swarm
 * testing: A. Groce et al., "Swarm testing", ISSTA 2012), because faults that always occur together hide each other's consequences.
 */
import type { Journal } from './journal.js';
import type { SimRandom } from './random.js';
import type { Timeline } from './timeline.js';

/** By class, its effect and frequency: a probability for each occasion, or the mean time between two occurrences in milliseconds. */
export const faultClasses = {
  deadlock: { does: 'the database rejects a commit (1213, 1205, full disk)', chance: 0.04 },
  'flush-lost': { does: 'a commit does not reach the database, and its connection breaks', chance: 0.02 },
  'ack-lost': { does: 'the acknowledgement of a commit is lost', chance: 0.04 },
  'false-error': { does: 'the database answers a commit with an error, and applies it at once or later', chance: 0.03 },
  'late-packet': { does: 'a connection breaks, but its packet arrives later', chance: 0.03 },
  'slow-store': { does: 'a database operation takes up to three seconds', chance: 0.01 },
  'read-error': { does: 'a read, a boot or a verdict fails, before or after its effect', chance: 0.03 },
  'store-outage': { does: 'the database is unavailable for up to four seconds', everyMs: 5_000 },
  'store-silence': { does: 'a node gets no response from the database for up to five seconds', everyMs: 5_000 },
  'session-death': { does: 'all connections of one node to the database break', everyMs: 2_000 },
  'clock-jump': { does: 'the wall clock of the database jumps by up to three seconds', everyMs: 4_000 },
  'drop-request': { does: 'a call is lost', chance: 0.05 },
  'drop-reply': { does: 'a response is lost', chance: 0.05 },
  duplicate: { does: 'a call arrives twice, the second time up to four seconds later', chance: 0.06 },
  hold: { does: 'a call is delayed by up to six seconds', chance: 0.04 },
  reorder: { does: 'a call is overtaken by later ones', chance: 0.2 },
  reset: { does: 'a connection breaks during a call', chance: 0.04 },
  queue: { does: 'a call is queued before it is sent', chance: 0.15 },
  'stale-connection': { does: 'a call finds its idle connection closed, and uses a new one', chance: 0.05 },
  unfit: { does: 'a call reaches an old version of the application in which the coordinator is embedded', chance: 0.05 },
  partition: { does: 'one node and one participant cannot reach each other, in one direction', everyMs: 3_000 },
  'api-loss': { does: 'a request of an initiator, or its response, is lost', chance: 0.06 },
  'service-crash': { does: 'a participant is killed and restarted', everyMs: 3_000 },
  'work-crash': { does: 'a participant is killed at a failpoint of the barrier', chance: 0.015 },
  'work-error': { does: 'the work of a branch fails', chance: 0.04 },
  'slow-work': { does: 'the work of a branch takes up to two seconds', chance: 0.06 },
  reject: { does: 'a branch rejects a call', chance: 0.06 },
  pending: { does: 'a branch responds that it is pending', chance: 0.08 },
  'contract-breach': { does: 'a branch rejects a commit or a rollback', chance: 0.02 },
  'xa-rollback': { does: 'a person rolls back a prepared XA branch', chance: 0.03 },
  'commit-failed': { does: 'the commit of a participant fails', chance: 0.02 },
  'commit-lost': { does: "the acknowledgement of a participant's commit is lost", chance: 0.03 },
  crash: { does: 'a coordinator is killed and restarted', everyMs: 2_500 },
  'crash-point': { does: 'a coordinator is killed at a failpoint', chance: 0.012 },
  pause: { does: 'a coordinator is stopped for up to three leases', everyMs: 4_000 },
  'stop-point': { does: 'a coordinator is stopped at a failpoint', chance: 0.005 },
  'pause-in-flush': { does: 'a coordinator is stopped during a commit', chance: 0.01 },
  drain: { does: 'a coordinator is shut down and restarted', everyMs: 4_000 },
  operator: {
    does: 'an operator pauses or resumes a participant, resets its breaker, or retries its transactions',
    everyMs: 1_500,
  },
  replace: { does: 'a second process starts with the name of a stopped coordinator', everyMs: 6_000 },
  'by-hand': {
    does: 'an operator resolves a parked operation, edits a payload, changes a policy, or aborts',
    chance: 0.3,
  },
} as const satisfies Record<string, { readonly does: string } & ({ readonly chance: number } | { readonly everyMs: number })>;

export type FaultClass = keyof typeof faultClasses;

export const faultNames = Object.keys(faultClasses) as readonly FaultClass[];

/** Factors for the frequency of a class. */
const INTENSITIES = [0.4, 1, 1, 2.5];
/** The highest probability on one occasion, so that enough still succeeds. */
const LARGEST_CHANCE = 0.4;

export class Faults {
  readonly injected = new Map<FaultClass, number>();
  private readonly streams = new Map<FaultClass, SimRandom>();
  private readonly intensities = new Map<FaultClass, number>();
  private isHealed = false;

  constructor(
    random: SimRandom,
    private readonly timeline: Timeline,
    private readonly journal: Journal,
    without: ReadonlySet<string>,
  ) {
    const share = random.between(0.15, 0.8);
    for (const name of faultNames) {
      const stream = random.fork(`fault ${name}`);
      const isOn = stream.chance(share);
      const intensity = stream.pick(INTENSITIES);
      this.streams.set(name, stream);
      if (isOn && !without.has(name)) this.intensities.set(name, intensity);
    }
  }

  get classes(): readonly FaultClass[] {
    return [...this.intensities.keys()];
  }

  isOn(name: FaultClass): boolean {
    return !this.isHealed && this.intensities.has(name);
  }

  strikes(name: FaultClass): boolean {
    const kind = faultClasses[name];
    if (!this.isOn(name) || !('chance' in kind)) return false;
    const chance = Math.min(LARGEST_CHANCE, kind.chance * this.intensities.get(name)!);
    if (!this.streamOf(name).chance(chance)) return false;
    this.count(name);
    return true;
  }

  /** Repeats a class until `heal`. `strike` returns false if it had no effect. */
  recur(name: FaultClass, strike: (random: SimRandom) => boolean): void {
    const kind = faultClasses[name];
    if (!this.isOn(name) || !('everyMs' in kind)) return;
    const meanMs = kind.everyMs / this.intensities.get(name)!;
    const next = () => {
      this.timeline.after(this.streamOf(name).between(0.1, 1.9) * meanMs, () => {
        if (!this.isOn(name)) return;
        if (strike(this.streamOf(name))) this.count(name);
        next();
      });
    };
    next();
  }

  /** A random duration or amount for a class that has struck. */
  between(name: FaultClass, min: number, max: number): number {
    return this.streamOf(name).between(min, max);
  }

  streamOf(name: FaultClass): SimRandom {
    return this.streams.get(name)!;
  }

  heal(): void {
    this.isHealed = true;
  }

  private count(name: FaultClass): void {
    this.injected.set(name, (this.injected.get(name) ?? 0) + 1);
    this.journal.note('fault', name);
  }
}
