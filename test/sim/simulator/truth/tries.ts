/**
 * Checks the tries of sagas (T) by what has taken effect at the participants. Of a saga it reads only what its user can see: the decision,
 * the relatives, and which steps are undone. The ids that the function has chosen say what each step is.
 */
import { isByHand, isFinal, type Transaction } from '@assent/protocol';
import type { Marks } from '../kernel/index.js';
import { ID } from '../participant/reservation.js';
import type { Durable } from './durable.js';
import type { Findings } from './findings.js';

/** A step of a saga. */
interface Link {
  readonly tx: Transaction;
  readonly id: string;
}

interface Reservation {
  readonly gid: string;
  readonly id: string;
  state: 'held' | 'confirmed' | 'cancelled';
}

const stateOf = ({ tx, id }: Link) => tx.branches.find((branch) => branch.id === id);
const isReleased = (link: Link) => link.tx.decision?.kind === 'abort' || stateOf(link)?.isUndone;
const decidesItself = ({ id }: Link) => [ID.free, ID.pivot, ID.later].some((start) => id.startsWith(start));

export class Tries {
  private readonly reservations = new Map<string, Reservation>();

  constructor(
    private readonly durable: Durable,
    private readonly findings: Findings,
    private readonly marks: Marks,
  ) {}

  took(gid: string, id: string, kind: 'forward' | 'commit' | 'rollback'): void {
    if (!id.startsWith(ID.try)) return;
    const before = this.reservations.get(`${gid}/${id}`)?.state ?? 'not reserved';
    const state = ({ forward: 'held', commit: 'confirmed', rollback: 'cancelled' } as const)[kind];
    const reservation = { gid, id, state };
    this.reservations.set(`${gid}/${id}`, reservation);
    if (this.durable.hasLostCommits) return;
    if (before !== (state === 'held' ? 'not reserved' : 'held')) this.report(reservation, `it was ${before} already`);
    const ended = this.pathOf(reservation).find(({ tx }) => isFinal(tx.status));
    if (ended !== undefined) this.report(reservation, `${ended.tx.gid} was ${ended.tx.status} before`);
    if (state === 'held') return;
    this.marks.reach(`try ${state}`);
    this.judgeDecision(reservation);
  }

  /** No call of a step after the pivot, of a child in that place, or of a successor may leave while a confirm is owed. */
  callLeaves(gid: string, id: string): void {
    if (this.reservations.size === 0 || this.durable.hasLostCommits) return;
    for (const { tx, id: step } of this.pathOf({ gid, id })) {
      if (step.startsWith(ID.later)) this.requireConfirms(tx.gid, step);
      const previous = tx.definition.code?.chain?.previous;
      if (previous !== undefined) this.requireConfirms(previous, 'the successor');
    }
  }

  /** Only a saga that is parked may still hold a reservation at the end. */
  judge(): void {
    for (const reservation of this.reservations.values()) {
      const path = this.pathOf(reservation);
      if (path.length === 0 || path.some(({ tx }) => isFinal(tx.status))) this.judgeDecision(reservation);
    }
  }

  private requireConfirms(gid: string, starter: string): void {
    for (const reservation of this.reservations.values()) {
      const path = this.pathOf(reservation);
      const depth = path.findIndex(({ tx, id }) => tx.gid === gid && id !== starter && !id.startsWith(ID.later));
      if (depth === -1 || this.dueStateOf(reservation) === 'cancelled') continue;
      if (reservation.state === 'held') this.report(reservation, `${starter} of ${gid} has started`);
      else this.marks.reach(depth < 2 ? 'went on after a confirm' : "went on after a grandchild's confirm");
    }
  }

  private judgeDecision(reservation: Reservation): void {
    const due = this.dueStateOf(reservation);
    if (reservation.state !== due || due === 'held') this.report(reservation, `by the decision of its saga it must be ${due}`);
  }

  /** A reservation follows its saga, and every ancestor that can still undo that saga. */
  private dueStateOf(reservation: Reservation): Reservation['state'] {
    const path = this.pathOf(reservation);
    const free = path.findIndex(decidesItself);
    const deciders = free === -1 ? path : path.slice(0, free);
    if (deciders.length === 0 || deciders.some(isReleased)) return 'cancelled';
    return deciders.every(({ tx }) => tx.decision !== null) ? 'confirmed' : 'held';
  }

  /** The step itself, and the steps by which the ancestors of its saga wait for it. An abort does not wait for a free child. */
  private pathOf({ gid, id }: Pick<Reservation, 'gid' | 'id'>): readonly Link[] {
    const tx = this.durable.state(gid);
    if (tx === null || id.startsWith(ID.detached)) return [];
    const parent = tx.definition.code?.parent;
    const path = [{ tx, id }, ...(parent === undefined ? [] : this.pathOf({ gid: parent.gid, id: parent.step }))];
    return id.startsWith(ID.free) && path.some(isReleased) ? [] : path;
  }

  private report(reservation: Reservation, although: string): void {
    const { gid, id, state } = reservation;
    if (!this.pathOf(reservation).some(isExcused)) this.findings.add('T', gid, `${id} is ${state}, although ${although}`);
  }
}

/** An operator who has resolved the end of a step has taken over the responsibility for it. */
function isExcused(link: Link): boolean {
  const state = stateOf(link);
  return state !== undefined && isByHand(state.end);
}
