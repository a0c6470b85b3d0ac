/**
 * `saga.race` (docs/saga-rules.md#races). The winner is not recorded: it follows from the order of the journal, so every replay closes the
 * same arms at the same point.
 */

import { misuse } from '../api/answer.js';
import type { RaceOptions } from '../api/context.js';
import { StepFailedError } from '../api/errors.js';
import type { Promises } from '../promises/index.js';
import { isStep, isTimer } from '../read/entries.js';
import { requireLegal } from './arguments.js';
import { Arm, type Race } from './arm.js';
import type { Entry, Ledger } from './ledger.js';
import { compensationOf, type Requests } from './requests.js';
import type { Values } from './values.js';
import type { Waits } from './waits.js';

interface RaceParts {
  readonly ledger: Ledger;
  readonly requests: Requests;
  readonly values: Values;
  readonly waits: Waits;
  readonly promises: Promises<Arm>;
  /** Runs work that a promise has triggered, and ends the run if it throws. */
  readonly attempt: (work: () => void) => void;
}

export type Arms = Readonly<Record<string, (scope: unknown) => unknown>>;

export class Races {
  private readonly unresolved = new Set<Race>();
  private readonly counts = new Map<Arm, number>();
  /** For each arm, the function that reports its loss to `promises`. */
  private readonly onLoss = new Map<Arm, () => void>();
  /** The losers' steps that were never sent, and those whose compensation has been requested. */
  private readonly withdrawn = new Set<string>();
  private readonly compensated = new Set<string>();

  constructor(private readonly parts: RaceParts) {}

  start(owner: Arm, arms: Arms, options: RaceOptions | undefined, contextOf: (arm: Arm) => unknown): Promise<unknown> {
    const { requests, promises, attempt } = this.parts;
    const number = (this.counts.get(owner) ?? 0) + 1;
    this.counts.set(owner, number);
    requests.requireSupport('saga.race');
    checkArguments(arms, options);
    const keepsLosers = options?.losers === 'keep' || requests.committedBy !== null;
    const race: Race = { id: `${owner.prefix}race${number}`, owner, arms: [], keepsLosers, awaited: [] };
    this.unresolved.add(race);
    return new Promise((resolve, reject) => {
      const win = (arm: Arm, settle: () => void) => {
        if (arm.isClosed) return;
        race.settle = () => {
          const failure = this.failedCompensationOf(race);
          if (failure === undefined) settle();
          else reject(failure);
        };
        this.closeRivals(arm, () => true);
        this.resolveFinished();
      };
      for (const [key, code] of Object.entries(arms)) {
        const arm = new Arm(`${race.id}.${key}.`, race);
        race.arms.push(arm);
        const handler = promises
          .inArm(arm, () => promiseOf(() => code(contextOf(arm))))
          .then(
            (value) => attempt(() => win(arm, () => resolve({ key, value }))),
            (error: Error) => attempt(() => win(arm, () => reject(error))),
          );
        this.onLoss.set(arm, promises.trackArm(handler));
      }
    });
  }

  /** Returns an unresolved race that does not contain this arm. It may still have to compensate steps, so a pivot must wait for it. */
  openBeside({ path }: Arm): Race | undefined {
    return [...this.unresolved].find((race) => !race.owner.isClosed && !path.some((arm) => arm.race === race));
  }

  /** Closes the arms that compete with a requested pivot and have steps, because these could not be compensated after it. */
  clearWayForPivots(): void {
    if (this.unresolved.size === 0) return;
    for (const { request, arm } of this.parts.ledger.open.values()) {
      if (request.kind !== 'pivot' || arm.isClosed) continue;
      for (const own of arm.path) this.closeRivals(own, (rival) => this.entriesOf([rival]).some((entry) => isStep(entry.request)));
    }
  }

  delivered({ request, arm }: Entry): void {
    if (this.parts.requests.committedBy === request.id) for (const own of arm.path) this.closeRivals(own, () => true);
    this.resolveFinished();
  }

  private resolveFinished(): void {
    for (const race of this.unresolved) {
      if (race.settle === undefined || race.awaited.some((id) => this.parts.ledger.open.has(id))) continue;
      this.unresolved.delete(race);
      if (!race.owner.isClosed) race.settle();
    }
  }

  private entriesOf(arms: readonly Arm[]): Entry[] {
    return this.parts.ledger.entries.filter(({ arm }) => arm.path.some((one) => arms.includes(one)));
  }

  private closeRivals(winner: Arm, loses: (rival: Arm) => boolean): void {
    const { ledger, waits } = this.parts;
    const race = winner.race!;
    const losers = race.arms.filter((arm) => arm !== winner && !arm.hasLost && loses(arm));
    for (const arm of losers) {
      arm.hasLost = true;
      this.onLoss.get(arm)?.();
    }
    for (const entry of this.entriesOf(losers)) {
      const { request } = entry;
      if (isStep(request)) this.stop(entry, race);
      else if (!isTimer(request)) entry.isMuted = true;
      else if (!race.keepsLosers || !waits.wasReceived(entry)) ledger.drop(entry);
      if (request.kind !== 'undo') continue;
      if (this.withdrawn.has(request.subject!)) ledger.drop(entry);
      else race.awaited.push(request.id);
    }
  }

  /** Withdraws a loser's step if it has not been sent, and otherwise compensates it or lets it finish. */
  private stop(step: Entry, race: Race): void {
    const { ledger, values } = this.parts;
    const { id, kind } = step.request;
    if (values.isUnsent(step)) {
      this.withdrawn.add(id);
      ledger.drop(step);
      return;
    }
    race.awaited.push(id);
    if (race.keepsLosers || kind !== 'step' || this.compensated.has(id)) return;
    this.compensated.add(id);
    step.isMuted = true;
    const compensation = compensationOf(id);
    void ledger.enter(compensation, step.arm);
    ledger.open.get(compensation.id)!.isMuted = true;
    race.awaited.push(compensation.id);
  }

  /** Returns an error if an operator has given up a loser's compensation, because the function must not assume that it succeeded. */
  private failedCompensationOf({ awaited }: Race): StepFailedError | undefined {
    for (const id of awaited.filter((one) => this.compensated.has(one))) {
      const refusal = this.parts.ledger.find(compensationOf(id).id)?.refused;
      if (refusal !== undefined) return new StepFailedError(id, refusal.code, refusal.message);
    }
    return undefined;
  }
}

function checkArguments(arms: Arms, options: RaceOptions | undefined): void {
  const given = Array.isArray(arms) ? [] : Object.entries(Object(arms) as Arms);
  if (given.length === 0 || given.some(([, code]) => typeof code !== 'function'))
    throw misuse('saga.race needs an object with a function for each arm, such as { late: (scope) => scope.sleep(1000) }');
  for (const [key] of given) requireLegal(key, 'key of an arm');
  if (![undefined, 'compensate', 'keep'].includes(options?.losers))
    throw misuse(`the option "losers" of saga.race must be 'compensate' or 'keep'`);
}

/** Unlike an `async` function, this returns the arm's own promise, so that the promise graph can tell what the arm was waiting for. */
function promiseOf(code: () => unknown): Promise<unknown> {
  try {
    return Promise.resolve(code());
  } catch (error) {
    return Promise.resolve().then(() => {
      throw error;
    });
  }
}
