/** The reservations of one run, as the participant sees them. It knows nothing of the coordinator but the calls that arrive. */
import type { Step } from './programs.js';

interface Reservation {
  state: 'held' | 'confirmed' | 'cancelled';
  failuresLeft: number;
  /** What has started while it was held, and must have waited if it is confirmed. */
  overtakenBy?: string;
  readonly round: number;
  readonly isDetached: boolean;
  readonly isAfterPivot: boolean;
}

/** The saga that holds the lock before the program counts as round 0. */
const roundOf = (path: string) => Number(/^r(\d+)/.exec(path)?.[1] ?? 0);

export class Reservations {
  private readonly byPath = new Map<string, Reservation>();
  /** The rounds whose pivots have taken effect. */
  private readonly committed = new Set<number>();

  constructor(private readonly report: (detail: string) => void) {}

  get states(): readonly Reservation['state'][] {
    return [...this.byPath.values()].map(({ state }) => state);
  }

  began(round: number): void {
    this.overtake(`round ${round}`, (held) => held.round < round);
  }

  started(path: string, { via }: Step): void {
    const round = roundOf(path);
    if (this.committed.has(round) && via !== 'detached') this.overtake(path, (held) => held.round === round && !held.isAfterPivot);
  }

  tookEffect(path: string, { via, mode, confirmFailures }: Step, op: string): void {
    const round = roundOf(path);
    const place = { round, isDetached: via === 'detached', isAfterPivot: this.committed.has(round) };
    if (mode === 'pivot') this.committed.add(round);
    if (confirmFailures === undefined) return;
    if (op !== 'try') this.report(`${path} was called with ${op} instead of try`);
    this.byPath.set(path, { ...place, state: 'held', failuresLeft: confirmFailures });
  }

  /** Like a barrier, it ignores a repeated confirm. */
  confirm(path: string): void {
    const reservation = this.byPath.get(path);
    if (reservation === undefined || reservation.state === 'cancelled') {
      this.report(`${path} was confirmed, although it was ${reservation?.state ?? 'never reserved'}`);
      return;
    }
    if (reservation.failuresLeft-- > 0) throw new Error('The confirm has failed');
    if (reservation.overtakenBy !== undefined) this.report(`${reservation.overtakenBy} has started before the confirm of ${path}`);
    reservation.state = 'confirmed';
  }

  undone(path: string, op: string): void {
    const reservation = this.byPath.get(path);
    if (reservation === undefined) return;
    if (op !== 'cancel' || reservation.state === 'confirmed') this.report(`${path} was ${reservation.state}, and has got a ${op}`);
    reservation.state = 'cancelled';
  }

  ended(): void {
    for (const [path, { state }] of this.byPath) if (state === 'held') this.report(`${path} is still reserved`);
  }

  private overtake(by: string, mustPrecede: (reservation: Reservation) => boolean): void {
    for (const one of this.byPath.values()) if (one.state === 'held' && !one.isDetached && mustPrecede(one)) one.overtakenBy ??= by;
  }
}
