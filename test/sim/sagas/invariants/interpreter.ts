/** Runs a generated program as a saga function, and tells the books what its code sees. */
import type { SagaContext } from '@assent/client';
import { z } from 'zod';
import type { Books, Work } from './books.js';
import {
  type Collect,
  EPOCH_MS,
  type Part,
  type PlainRace,
  type Program,
  type Race,
  type Rebook,
  type Serve,
  SPAN,
  type Step,
  TICK_MS,
  type Timer,
} from './programs.js';

const Plain = z.object({ round: z.number(), day: z.number(), seen: z.array(z.number()), log: z.array(z.string()), price: z.number() });

/** The payload and the result. `seen` lists the signals that have counted, and `log` the decisions that the function has made. */
export type State = z.infer<typeof Plain>;

export const firstState: State = { round: 1, day: 0, seen: [], log: [], price: 9 };

export const schemas = {
  none: undefined,
  plain: Plain,
  default: Plain.extend({ currency: z.string().default('EUR') }),
  transform: Plain.extend({ price: z.number().transform((euros) => euros * 100) }),
  strip: Plain.omit({ price: true }),
};

/** The deployed variant of the function. A repaired one follows the advice of the library's warnings about races and retries. */
export interface Code {
  readonly version: number;
  readonly isRepaired: boolean;
  /** The start of every id that the function chooses. If it is set, the function also chooses those of its steps and sleeps. */
  readonly idPrefix?: string | undefined;
  /** A mistake at the end of the function. */
  readonly slip?: keyof typeof slips | undefined;
}

/** The library finds the first two, and the coordinator the last. */
export const slips = {
  'a repeated id': (saga: Context) => Promise.all([saga.sleep(1, { id: 'slip' }), saga.sleep(1, { id: 'slip' })]),
  'a payload that is not JSON': (saga: Context) => saga.step('shop.work', { amount: Number.NaN }),
  'a limit on a child that commits': (saga: Context) => saga.child('shop.child', {}, { id: 'slip', compensate: 'none', attempts: 1 }),
};

export type Context = SagaContext<Record<string, { payload: object; result: unknown }>, never, Record<string, { readonly n: number }>>;

interface Scope {
  readonly saga: Context;
  /** Names the place in the program, including the round and the iteration. */
  readonly path: string;
  /** The list that receives the signals. */
  readonly seen: number[];
}

const inside = (scope: Scope, name: string | number): Scope => ({ ...scope, path: `${scope.path}.${name}` });
const ascending = (one: number, other: number) => one - other;

/** One run of the function. */
export class Interpreter {
  private isCommitted = false;

  constructor(
    private readonly program: Program,
    private readonly code: Code,
    private readonly books: Books,
    private readonly state: State,
  ) {}

  async run(saga: Context): Promise<unknown> {
    const { program, books, state } = this;
    books.began(state);
    for (const [index, part] of program.parts.entries()) {
      await this.part(part, { saga, path: `r${state.round}.${index}`, seen: state.seen });
      state.day += SPAN;
    }
    if (this.code.slip !== undefined) await slips[this.code.slip](saga);
    if (state.round === program.rounds) return state;
    const next = { ...state, round: state.round + 1 };
    books.handedOver(next);
    return saga.continueWith(next);
  }

  private part(part: Part, scope: Scope): Promise<unknown> | undefined {
    switch (part.kind) {
      case 'step':
        return this.step(part, scope);
      case 'sleep':
      case 'sleepUntil':
        return this.timer(part, scope);
      case 'signal':
        return this.signal(part.name, part.ticks, scope);
      case 'collect':
        return this.collect(part, scope);
      case 'serve':
        return this.serve(part, scope);
      case 'race':
        return this.race(part, scope);
      case 'plainRace':
        return this.plainRace(part, scope);
      case 'rebook':
        return this.rebook(part, scope);
      case 'value': {
        const value = scope.saga.value(this.idOf(scope.path), () => this.books.query());
        return part.isLenient ? value.catch(() => this.state.log.push(`${scope.path} unknown`)) : value;
      }
      case 'listener':
        return void this.listen(part.name, part.step, scope);
      case 'patched':
        return this.code.version > 1 && scope.saga.patched(this.idOf('audit')) ? scope.saga.step('shop.audit', {}) : undefined;
      case 'sequence':
        return this.inTurn(part.parts, scope);
      case 'twice':
        return this.twice(part.parts, scope);
      case 'fallback':
        return this.inTurn(part.parts, scope).catch((error: unknown) => this.recover(error, scope));
      case 'all':
        return Promise.all(part.parts.map(async (branch, index) => this.part(branch, inside(scope, index))));
    }
  }

  private idOf(name: string): string {
    return `${this.code.idPrefix ?? ''}${name}`;
  }

  private idOption(path: string): { readonly id?: string } {
    return this.code.idPrefix === undefined ? {} : { id: this.idOf(path) };
  }

  private async inTurn(parts: readonly Part[], scope: Scope): Promise<void> {
    for (const [index, part] of parts.entries()) await this.part(part, inside(scope, index));
  }

  private async twice(parts: readonly Part[], scope: Scope): Promise<void> {
    await this.inTurn(parts, inside(scope, 'i'));
    this.state.day += SPAN;
    await this.inTurn(parts, inside(scope, 'j'));
  }

  /** Tests the name of the error, because each build has classes of its own. */
  private recover(error: unknown, { path }: Scope): void {
    const { name } = error as Error;
    if (name !== 'StepRefusedError' && name !== 'StepFailedError') throw error;
    this.state.log.push(`${path} ${name}`);
  }

  private step(step: Step, { saga, path, seen }: Scope): Promise<unknown> {
    const { books } = this;
    books.steps.set(path, step);
    const work: Work = { path, seen: seen.toSorted(ascending), price: this.state.price };
    if (step.mode === 'pivot') {
      const pivot = step.via === 'child' ? saga.child('shop.child', work, { pivot: true }) : saga.step('shop.work', work, { pivot: true });
      return pivot.then(() => (this.isCommitted = true));
    }
    if (step.via === 'detached') return saga.child('shop.child', work, { detached: true, lock: 'account' });
    const isFinal = step.mode === 'irreversible';
    const limit = step.timeout === undefined ? {} : { timeoutMs: step.timeout * TICK_MS };
    if (step.via === 'child') return saga.child('shop.child', work, this.idOption(path));
    if (step.confirmFailures !== undefined) return saga.try('shop.work', work, { ...this.idOption(path), ...limit });
    if (step.via === 'step') return saga.step('shop.work', work, { ...this.idOption(path), ...(isFinal ? { compensate: 'none' } : limit) });
    return saga.run(this.idOf(path), () => books.perform(work), { ...limit, undo: isFinal ? 'none' : () => books.compensate(work) });
  }

  private timer({ kind, ticks }: Timer, { saga, path }: Scope): Promise<void> {
    if (kind === 'sleep') return saga.sleep(this.books.timer(path, ticks), this.idOption(path));
    const at = this.state.day + ticks;
    this.books.date(path, at);
    return saga.sleep(new Date(EPOCH_MS + at * TICK_MS));
  }

  private async signal(name: string, ticks: number, { saga, path, seen }: Scope): Promise<void> {
    const signal = await saga.signal(name, { timeoutMs: this.books.timer(path, ticks) });
    if (signal !== undefined) seen.push(signal.n);
  }

  private async collect({ name, count, step, isContested }: Collect, scope: Scope): Promise<void> {
    for (let number = 1; number <= count; number += 1) {
      const requestedAt = this.books.reached(`${scope.path} wait ${number}`);
      const { n } = await scope.saga.signal(name);
      if (isContested && number === count) this.books.decidedBy(n, requestedAt);
      scope.seen.push(n);
      if (step !== undefined) await this.step(step, inside(scope, number));
    }
  }

  private async serve({ name, step, timer, place, options }: Serve, scope: Scope): Promise<void> {
    const signal = (saga: Context) => saga.signal(name);
    const closed = (saga: Context) => this.timer(timer, { ...scope, saga });
    const act = (saga: Context, n: number) => this.step(step, inside({ ...scope, saga }, `for${n}`));
    while (place === 'after the race') {
      const first = await scope.saga.race({ signal, closed }, options);
      if (first.key === 'closed') return;
      await act(scope.saga, first.value.n);
    }
    const serving = async (saga: Context) => {
      for (;;) {
        const { n } = place === 'after an inner race' ? (await saga.race({ signal })).value : await signal(saga);
        if (place === 'after a value') await saga.value('rate', () => this.books.query());
        await act(saga, n);
      }
    };
    await scope.saga.race({ serving, closed }, options);
  }

  private async listen(name: string, step: Step, scope: Scope): Promise<void> {
    for (;;) {
      const { n } = await scope.saga.signal(name);
      await this.step(step, inside(scope, n));
      scope.seen.push(n);
    }
  }

  private async race({ parts, isBuffered, options }: Race, scope: Scope): Promise<void> {
    const mustCompensate = options.losers !== 'keep' && !this.isCommitted;
    const advice = this.code.isRepaired && ({ signals: isBuffered ? 'return' : 'consume' } as const);
    let winner: number[] | undefined;
    const arms = parts.map((part, index) => async (saga: Context) => {
      const seen = isBuffered ? [] : scope.seen;
      try {
        await this.part(part, { saga, seen, path: `${scope.path}.k${index}` });
      } finally {
        winner ??= seen;
      }
    });
    try {
      const byKey = Object.fromEntries(arms.map((arm, index) => [this.idOf(`k${index}`), arm]));
      const won = await scope.saga.race(byKey, { ...options, ...advice });
      const key = `k${Object.keys(byKey).indexOf(won.key)}`;
      if (mustCompensate) this.books.raceReturned(scope.path, key);
      this.state.log.push(`${scope.path} ${key}`);
    } finally {
      if (isBuffered) scope.seen.push(...(winner ?? []));
    }
  }

  private async plainRace({ name, style, timer }: PlainRace, scope: Scope): Promise<void> {
    const { saga, seen } = scope;
    const count = ({ n }: { readonly n: number }) => void seen.push(n);
    // Without a successor, a signal that the helper receives too late has still reached the user's code.
    const isLast = this.state.round === this.program.rounds;
    const waits = {
      bare: () => saga.signal(name),
      pure: () => saga.signal(name).then(({ n }) => ({ n })),
      callback: () => saga.signal(name).then(count),
      helper: async () => {
        const signal = await saga.signal(name);
        return isLast ? count(signal) : signal;
      },
    };
    const first = await Promise.race([waits[style](), this.timer(timer, scope)]);
    if (first !== undefined) count(first);
  }

  private async rebook({ step, awaitsUndo }: Rebook, { saga, path }: Scope): Promise<void> {
    this.books.steps.set(path, step);
    const work: Work = { path, seen: [] };
    const book = () => saga.step('shop.work', work, { timeoutMs: step.timeout! * TICK_MS });
    const first = book();
    try {
      await first;
    } catch {
      if (awaitsUndo || this.code.isRepaired) await saga.undo(first);
      await book();
    }
  }
}
