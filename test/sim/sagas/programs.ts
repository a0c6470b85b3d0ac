/** Generates saga programs as data, from a seed. All times are in ticks, which each coordinator converts to its own unit. */
import { SeededRandom } from '../../support/random.js';

export interface Step {
  readonly kind: 'step';
  readonly via: 'step' | 'run' | 'child';
  readonly mode: 'compensated' | 'irreversible' | 'pivot';
  readonly ticks: number;
  readonly isRefused: boolean;
  readonly timeout?: number;
}

const GROUPS = ['sequence', 'all', 'allSettled', 'race', 'rejoinedRace', 'any', 'catch', 'finally', 'loop', 'until', 'limited'] as const;
const ARMS = ['arms', 'arms', 'keptArms'] as const;

export interface Group {
  readonly kind: (typeof GROUPS)[number] | (typeof ARMS)[number] | 'background';
  readonly parts: readonly Part[];
}

/** `label` identifies a part, even after other parts have been inserted or removed. */
export type Part = { readonly label: number } & (
  | Step
  | Group
  | { readonly kind: 'value' | 'failedValue' | 'progress' | 'throw' | 'nothing' }
  | { readonly kind: 'sleep'; readonly ticks: number }
  | { readonly kind: 'signal' | 'signalOrSleep'; readonly name: string; readonly ticks: number }
  | { readonly kind: 'patched'; readonly parts: readonly Part[] }
  /** Starts the step, runs the parts, and only then awaits or undoes the step. */
  | { readonly kind: 'awaitLater' | 'undoLater'; readonly step: Step; readonly parts: readonly Part[] }
);

export interface Program {
  /** The function continues with a successor after each round but the last. */
  readonly rounds: readonly Part[];
  readonly signals: readonly { readonly name: string; readonly at: number }[];
  /** True if the program uses only what the library of 9cb6eff6 offers. */
  readonly isClassic: boolean;
}

const NAMES = ['a', 'b', 'c', 'd'];

export class Generator extends SeededRandom {
  private labels = 0;
  private hasPivot = false;
  private readonly isClassic: boolean;

  constructor(seed: number) {
    super(Math.imul(seed, 0x9e3779b1));
    this.isClassic = seed % 2 === 0;
  }

  program(): Program {
    const { isClassic } = this;
    const rounds = Array.from({ length: isClassic || this.below(5) > 0 ? 1 : 2 }, () => this.group(1 + this.below(2)));
    const signals = Array.from({ length: this.below(8) }, () => ({ name: this.oneOf(NAMES), at: 1 + this.below(2_000) }));
    return { rounds, signals: signals.sort((one, other) => one.at - other.at), isClassic };
  }

  /** Returns a sequence of steps and sleeps, and the same sequence after a deployment has inserted, removed or patched in one entry. */
  change(): { readonly before: Program; readonly after: Program; readonly isPatched: boolean } {
    this.hasPivot = true;
    const entry = (): Part =>
      this.below(3) === 0
        ? { label: this.labels++, kind: 'sleep', ticks: this.ticks() }
        : { label: this.labels++, ...this.soundStep(), mode: 'compensated' };
    const parts = Array.from({ length: 3 + this.below(3) }, entry);
    const [at, how] = [this.below(parts.length), this.oneOf(['insert', 'remove', 'patch'])];
    const added: Part = how === 'patch' ? { label: this.labels++, kind: 'patched', parts: [entry()] } : entry();
    const of = (list: readonly Part[]): Program => ({
      rounds: [{ label: 99, kind: 'sequence', parts: list }],
      signals: [],
      isClassic: true,
    });
    const changed = how === 'remove' ? parts.toSpliced(at, 1 + this.below(2)) : parts.toSpliced(at, 0, added);
    return { before: of(parts), after: of(changed), isPatched: how === 'patch' };
  }

  private group(depth: number): Part {
    const label = this.labels++;
    const others = ['sequence', 'sequence', 'race', 'background', 'patched', 'awaitLater', 'undoLater'] as const;
    const kind = this.oneOf([...GROUPS, ...others, ...(this.isClassic ? [] : [...ARMS, ...ARMS])]);
    const parts = Array.from({ length: kind === 'limited' || this.below(4) === 0 ? 3 : 2 }, () =>
      depth > 0 && this.below(5) < 3 ? this.group(depth - 1) : this.leaf(),
    );
    if (kind !== 'awaitLater' && kind !== 'undoLater') return { label, kind, parts };
    return { label, kind, parts, step: { ...this.soundStep(), mode: 'compensated' } };
  }

  private leaf(): Part {
    const [label, draw] = [this.labels++, this.below(20)];
    if (draw < 10) return { label, ...this.step() };
    if (draw < 13) return { label, kind: 'sleep', ticks: this.ticks() };
    if (draw < 17) return { label, kind: draw < 15 ? 'signal' : 'signalOrSleep', name: this.oneOf(NAMES), ticks: this.ticks() };
    return { label, kind: this.oneOf(['value', 'value', 'failedValue', 'progress', 'throw', 'nothing'] as const) };
  }

  private step(): Step {
    const step = this.soundStep();
    const isPivot = !this.hasPivot && this.below(10) === 0;
    this.hasPivot ||= isPivot;
    const mode = isPivot ? 'pivot' : step.via !== 'child' && this.below(5) === 0 ? 'irreversible' : 'compensated';
    const limit = mode === 'compensated' && this.below(12) === 0 && { timeout: this.ticks() };
    return { ...step, mode, isRefused: step.via !== 'child' && this.below(7) === 0, ...limit };
  }

  private soundStep(): Omit<Step, 'mode'> {
    return {
      kind: 'step',
      via: this.oneOf(['step', 'step', 'step', 'step', 'run', 'child'] as const),
      ticks: this.ticks(),
      isRefused: false,
    };
  }

  private ticks(): number {
    return 1 + this.below(1_000);
  }

  private oneOf<Item>(items: readonly Item[]): Item {
    return items[this.below(items.length)]!;
  }
}
