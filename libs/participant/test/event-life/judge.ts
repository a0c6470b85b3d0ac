/**
 * Knows what has really happened in a life, and checks the guarantee of docs/guides/events.md#keep-events-in-order against it. It sees only what
 * users see: the calls of the handlers, the log and the list of dead letters.
 */
import type { DeadLetter } from '../../src/features/consumers/index.js';
import { DAY_MS, MINUTE_MS } from '../support/event-stage.js';

export interface Fact {
  /** Counts all events of the life, and so gives their true order. */
  readonly n: number;
  readonly id: string;
  readonly key: string;
  readonly topic: string;
  readonly atMs: number;
  /** The last earlier event of each of the key's topics, and whether the publisher had to remember it. */
  readonly follows: readonly { readonly fact: Fact; readonly isRemembered: boolean }[];
  /** What the options allowed a purge to delete. */
  readonly purged: Set<'payload' | 'key' | 'inbox'>;
  /** When a restore of the publisher has undone the event. */
  undoneAtMs?: number;
}

/** What a backup of the consumer contains. */
export interface Knowledge {
  readonly effects: Fact[];
  readonly arrived: Set<Fact>;
  /** The events that an operator has skipped or discarded. */
  readonly givenUp: Set<Fact>;
}

export class Judge {
  /** Each has the form `kind: details`. */
  readonly violations: string[] = [];
  readonly facts: Fact[] = [];
  /** When the handler of each topic first started. */
  readonly startedAtMs = new Map<string, number>();
  known: Knowledge = { effects: [], arrived: new Set(), givenUp: new Set() };
  /** The calls of handlers since the last check. */
  private readonly fresh: Fact[] = [];
  private readonly reportedLate = new Set<Fact>();
  private restoreLoggedAtMs = 0;

  constructor(
    private readonly now: () => number,
    private readonly retentionMs: () => number,
  ) {}

  published(key: string, topic: string): Fact {
    const earlier = this.facts.filter((fact) => fact.key === key && fact.undoneAtMs === undefined);
    const last = [...new Map(earlier.map((fact) => [fact.topic, fact])).values()];
    const follows = last.map((fact) => ({ fact, isRemembered: !fact.purged.has('key') }));
    const n = this.facts.length;
    this.facts.push({ n, id: `e${n}`, key, topic, atMs: this.now(), follows, purged: new Set() });
    return this.facts[n]!;
  }

  /** Takes the id of an event or of its letter. */
  factOf({ id }: { readonly id: string }): Fact {
    return this.facts[Number(/\d+$/.exec(id)?.[0])]!;
  }

  tookEffect(fact: Fact): void {
    this.fresh.push(fact);
  }

  /** A skip also gives up the earlier events of the topic, but only those that are missing. */
  skipped({ key, topic, n }: Fact): void {
    const earlier = this.facts.filter((fact) => fact.key === key && fact.topic === topic && fact.n <= n);
    for (const fact of earlier) if (!this.known.arrived.has(fact)) this.known.givenUp.add(fact);
  }

  /** Checks the new effects against the lines that were logged with them. */
  checkEffects(lines: readonly string[]): void {
    const errors = lines.filter((line) => line.startsWith('error'));
    if (errors.some((line) => line.includes('was restored'))) this.restoreLoggedAtMs = this.now();
    for (const fact of this.fresh.splice(0)) {
      if (errors.some((line) => line.includes(`:${fact.id} was replayed, although`))) this.reportedLate.add(fact);
      else this.checkEffect(fact);
      this.known.effects.push(fact);
    }
  }

  /** A letter needs a reason: its handler has failed, its predecessor is missing, or it is late or too old. */
  checkLetters(letters: readonly DeadLetter[]): void {
    for (const letter of letters) {
      const fact = this.factOf(letter);
      if (letter.awaits !== undefined) this.checkHold(letter, letters);
      const hasReason = letter.awaits !== undefined || letter.attempts > 0 || this.isTooOld(fact) || this.isPassed(fact);
      if (!hasReason) this.violations.push(`set aside without need: ${fact.id}, because ${letter.cause}`);
    }
    const waiting = new Set(letters.map((letter) => this.factOf(letter)));
    for (const fact of this.known.arrived) if (!this.isSettled(fact) && !waiting.has(fact)) this.violations.push(`vanished: ${fact.id}`);
  }

  private checkHold({ id, awaits, cause }: DeadLetter, letters: readonly DeadLetter[]): void {
    const isStored = letters.some((letter) => letter.id === awaits!.id);
    if (!isStored && this.known.effects.includes(this.factOf(awaits!))) this.violations.push(`held without need: ${id}, because ${cause}`);
  }

  private checkEffect(fact: Fact): void {
    const before = this.known.effects.filter(({ key }) => key === fact.key);
    if (before.includes(fact)) this.violations.push(`twice: ${fact.id}`);
    for (const later of before.filter(({ n }) => n > fact.n)) {
      const isHistoryOfOtherTopic = later.topic !== fact.topic && !this.isExpected(fact);
      const isDocumentedLimit = later.atMs - fact.atMs <= 30_000 && !this.isChained(fact, later);
      if (!isHistoryOfOtherTopic && !isDocumentedLimit) this.violations.push(`late: ${fact.id} after ${later.id}`);
    }
    for (const { fact: earlier, isRemembered } of fact.follows) {
      const isOldLoss = !this.known.arrived.has(earlier) && this.isTooOld(earlier);
      const isNeeded = isRemembered && this.isExpected(earlier) && !isOldLoss;
      if (isNeeded && !this.isSettled(earlier)) this.violations.push(`early: ${fact.id} before ${earlier.id}`);
    }
    const last = before.findLast(({ topic }) => topic === fact.topic);
    const isLogged = this.now() - this.restoreLoggedAtMs <= MINUTE_MS;
    if (last !== undefined && this.revealsRestore(fact, last) && !isLogged)
      this.violations.push(`restore not logged: ${fact.id} after ${last.id}`);
  }

  /** True if `fact` is its topic's first event since a restore that has undone `last`. */
  private revealsRestore(fact: Fact, last: Fact): boolean {
    const isFirst = !fact.follows.some((earlier) => earlier.fact.topic === fact.topic && earlier.fact.n > last.n);
    const isRecent = fact.atMs - last.atMs < 30 * DAY_MS && !this.isTooOld(last) && !this.reportedLate.has(last);
    return isFirst && isRecent && fact.atMs >= (last.undoneAtMs ?? Number.POSITIVE_INFINITY);
  }

  /** True if links lead from `later` to `fact`, and no loss beyond the retention interrupts them. */
  private isChained(fact: Fact, later: Fact): boolean {
    const reached = new Set([later]);
    for (const { follows } of reached)
      for (const { fact: earlier } of follows) if (this.known.arrived.has(earlier) || !this.isTooOld(earlier)) reached.add(earlier);
    return reached.has(fact);
  }

  private isPassed(fact: Fact): boolean {
    return this.facts.some((other) => other.key === fact.key && other.n >= fact.n && this.isSettled(other)) || !this.isExpected(fact);
  }

  private isSettled(fact: Fact): boolean {
    return this.known.effects.includes(fact) || this.known.givenUp.has(fact);
  }

  private isExpected({ topic, atMs }: Fact): boolean {
    return atMs >= (this.startedAtMs.get(topic) ?? Number.POSITIVE_INFINITY);
  }

  private isTooOld({ atMs, purged }: Fact): boolean {
    return purged.has('inbox') || this.now() - atMs > (this.retentionMs() * 29) / 30;
  }
}
