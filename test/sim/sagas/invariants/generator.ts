/**
 * Generates programs from a seed. They are what a user might write: some are right, and some contain a mistake that the library must report.
 * None asks for a wrong result, as a race would that returns the signals for which it has already paid.
 */
import type { SimRandom } from '../../simulator/kernel/index.js';
import { allOf, type Part, type PlainRace, type Program, type Race, SPAN, type Step, type Timer } from './programs.js';

/** Where a part stands. */
interface Place {
  /** The signals that it may wait for. Parallel parts get different ones, because a signal has one reader. */
  readonly names: readonly string[];
  readonly depth: number;
  /** What the enclosing races do with the signals that their losers have received. */
  readonly signals?: 'buffered' | 'kept' | undefined;
  readonly isContested?: boolean;
}

const NAMES = ['a', 'b', 'c'];
const MAX_DEPTH = 2;
const MAX_ENTRIES = 10;

/** Generates programs until one is small enough. The cost of a run grows with the square of its entries, and few faults need many. */
export function programOf(random: SimRandom): Program {
  for (;;) {
    const program = new Generator(random).program();
    if (program.rounds * entriesOf(program.parts) <= MAX_ENTRIES) return program;
  }
}

function entriesOf(parts: readonly Part[]): number {
  const entriesIn = (part: Part) => ('parts' in part ? entriesOf(part.parts) * (part.kind === 'twice' ? 2 : 1) : 'step' in part ? 2 : 1);
  return parts.reduce((sum, part) => sum + entriesIn(part), 0);
}

class Generator {
  private readonly isDated: boolean;
  /** Set once a pivot may have succeeded, after which no step may be rejected, time out or be undone. */
  private isCommitted = false;
  /** A helper keeps waiting after it has lost, so each needs a signal of its own. */
  private helpers = 0;

  constructor(private readonly random: SimRandom) {
    this.isDated = random.chance(0.35);
  }

  program(): Program {
    const { random, isDated } = this;
    const listeners: Part[] = !isDated && random.chance(0.15) ? [{ kind: 'listener', name: 'note', step: this.soundStep() }] : [];
    const parts = [...listeners, ...this.times(random.pick([1, 1, 1, 2]), () => this.statement())];
    if (random.chance(0.12)) parts.splice(random.int(0, parts.length), 0, { kind: 'patched' });
    const rounds = random.pick([1, 1, 2]);
    const end = rounds * parts.length * SPAN;
    return {
      parts,
      rounds,
      schema: random.pick(['none', 'none', 'none', 'plain', 'plain', 'plain', 'default', 'default', 'transform', 'strip']),
      signals: this.signalsFor(parts, end),
      isDated,
      onExhausted: random.pick(['abort', 'park']),
      isEmbedded: random.chance(0.5),
      ...(!isDated && random.chance(0.1) && { abortAt: random.int(1, end) }),
      ...(!isDated && random.chance(0.1) && { deadline: random.int(SPAN, 3 * SPAN) }),
      ...(random.chance(0.08) && { lockedUntil: this.ticks() }),
    };
  }

  private signalsFor(parts: readonly Part[], end: number): Program['signals'] {
    const { random } = this;
    const names = allOf(parts).flatMap((part) => ('name' in part ? this.times('count' in part ? part.count : 1, () => part.name) : []));
    const bursts = this.times(names.length === 0 ? 0 : random.int(1, Math.min(6, 1 + names.length)), () => {
      const at = random.int(1, random.chance(0.5) ? SPAN : end);
      return this.times(this.isDated && random.chance(0.25) ? random.int(2, 4) : 1, () => ({ name: random.pick(names), at }));
    });
    return bursts.flat().sort((one, other) => one.at - other.at);
  }

  /** A part of the function itself, outside any race. */
  private statement(): Part {
    const { random, isDated } = this;
    const place = { names: NAMES, depth: 0 };
    const often = ['race', 'race', 'race', 'race', 'race', 'batches', 'batches', 'loop'] as const;
    switch (
      random.pick([...often, ...(isDated ? [] : (['part', 'part', 'loop', 'rebook', 'helper', 'pivot', 'pivot', 'detached'] as const))])
    ) {
      case 'race':
        return {
          kind: random.pick(['sequence', 'fallback']),
          parts: [this.race(place), ...this.times(random.int(0, 1), () => this.step(place))],
        };
      case 'batches':
        return { kind: 'twice', parts: [this.race(place)] };
      case 'loop': {
        const style = random.pick(isDated ? (['bare', 'pure'] as const) : (['bare', 'pure', 'callback', 'callback', 'callback'] as const));
        return { kind: 'twice', parts: [this.plainRace(random.pick(NAMES), style), this.soundStep()] };
      }
      case 'helper':
        return { kind: 'sequence', parts: [this.plainRace(`cancel${this.helpers++}`, 'helper'), this.soundStep()] };
      case 'rebook': {
        const step = { ...this.soundStep(), via: 'step', ticks: SPAN + 1, timeout: this.ticks(), undoTicks: 0, isSeat: true } as const;
        return this.isCommitted ? this.soundStep() : { kind: 'rebook', step, awaitsUndo: random.chance(0.5) };
      }
      case 'pivot':
        return this.isCommitted ? this.soundStep() : this.pivot(place);
      case 'detached':
        return { ...this.soundStep(), via: 'detached', mode: 'irreversible' };
      case 'part':
        return this.part(place);
    }
  }

  private pivot(place: Place): Part {
    const pivot = { ...this.soundStep(), via: 'step', mode: 'pivot', isRefused: this.random.chance(0.1) } as const;
    const race = this.random.chance(0.6) ? this.race(place) : undefined;
    this.isCommitted = true;
    return race === undefined ? pivot : { ...race, parts: race.parts.with(0, { kind: 'sequence', parts: [race.parts[0]!, pivot] }) };
  }

  private race({ names, depth, signals: outer, isContested }: Place): Race {
    const { random, isCommitted } = this;
    const isKept = outer !== 'buffered' && random.chance(0.15);
    const isBuffered = outer === 'buffered' || (outer === undefined && !isKept && !isCommitted && random.chance(0.25));
    const options: Race['options'] = {
      ...(isKept && { losers: 'keep' }),
      ...(random.chance(0.5) && { signals: isBuffered ? 'return' : 'consume' }),
      ...(!this.isDated && random.chance(0.12) && { unfinished: 'abandon' }),
    };
    const shares = this.shares(names, random.int(1, 2));
    const place = { depth: depth + 1, signals: isBuffered ? 'buffered' : 'kept', isContested: isContested || shares.length > 1 } as const;
    const arms = shares.map((share) => this.arm({ ...place, names: share }));
    // The last arm always ends, so that every race does.
    const last = this.isDated || random.chance(0.6) ? [this.timer()] : [this.lookup(), this.soundStep()];
    return { kind: 'race', parts: [...arms, { kind: 'sequence', parts: last }], isBuffered, options };
  }

  private arm(place: Place): Part {
    const { random } = this;
    if (!this.isDated) return { kind: 'sequence', parts: this.times(random.pick([1, 1, 2]), () => this.part(place)) };
    const delay = random.chance(0.15) ? [this.timer()] : [];
    return { kind: 'sequence', parts: [...delay, ...this.times(random.pick([1, 1, 2]), () => this.collect(place))] };
  }

  private part(place: Place): Part {
    const { random } = this;
    const { names, depth } = place;
    const waits =
      names.length === 0
        ? []
        : place.signals === undefined
          ? (['signal'] as const)
          : (['signal', 'collect', 'collect', 'collect'] as const);
    const groups = depth < MAX_DEPTH ? (['race', 'all'] as const) : [];
    switch (random.pick(['step', 'step', 'step', 'lookup', 'timer', ...waits, ...groups] as const)) {
      case 'step':
        return this.step(place);
      case 'lookup':
        return { kind: 'sequence', parts: [this.timer(), this.lookup()] };
      case 'timer':
        return this.timer();
      case 'signal':
        return { kind: 'signal', name: random.pick(names), ticks: this.ticks() };
      case 'collect':
        return this.collect(place);
      case 'race':
        return this.race(place);
      case 'all': {
        const branch = (share: readonly string[]) => this.part({ ...place, names: share, depth: depth + 1 });
        return { kind: 'all', parts: this.shares(names, 2).map((share) => ({ kind: 'fallback', parts: [branch(share)] })) };
      }
    }
  }

  private collect(place: Place): Part {
    const { random } = this;
    const step = !this.isDated && random.chance(0.5) && { step: this.step(place) };
    const isContested = place.isContested === true;
    return { kind: 'collect', name: random.pick(place.names), count: random.pick([1, 1, 2, 3, 5]), isContested, ...step };
  }

  private plainRace(name: string, style: PlainRace['style']): Part {
    return { kind: 'plainRace', name, style, timer: this.timer() };
  }

  private lookup(): Part {
    return { kind: 'value', isLenient: this.random.chance(0.2) };
  }

  private timer(): Timer {
    return { kind: this.isDated || this.random.chance(0.2) ? 'sleepUntil' : 'sleep', ticks: this.ticks() };
  }

  private step({ signals }: Place): Step {
    const { random, isCommitted } = this;
    const step = this.soundStep();
    if (step.via === 'child') return step;
    if (signals !== 'buffered' && random.chance(0.3)) return { ...step, mode: 'irreversible' };
    if (isCommitted || this.isDated) return step;
    return { ...step, ...(random.chance(0.08) && { isRefused: true }), ...(random.chance(0.08) && { timeout: this.ticks() }) };
  }

  private soundStep(): Step {
    const { random } = this;
    const via = random.pick(['step', 'step', 'step', 'step', 'step', 'run', 'run', 'child'] as const);
    // A child that loses at once may or may not have started its step, so a slow compensation would make the timing arbitrary.
    const undoTicks = via !== 'child' && random.chance(0.5) ? this.ticks() : 0;
    return {
      kind: 'step',
      via,
      mode: 'compensated',
      ticks: random.int(1, SPAN / 2),
      undoTicks,
      undoFailures: random.pick([0, 0, 0, 1, 2]),
    };
  }

  private shares(names: readonly string[], count: number): (readonly string[])[] {
    return Array.from({ length: count }, (_, share) => names.filter((_name, index) => index % count === share));
  }

  private ticks(): number {
    return this.random.int(1, SPAN);
  }

  private times<Item>(count: number, make: () => Item): Item[] {
    return Array.from({ length: count }, make);
  }
}
