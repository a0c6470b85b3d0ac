/**
 * The transport of `playSaga`. It sends the engine's calls in rounds, each of which starts only when the engine is idle. Events of the same
 * moment therefore reach a saga function together, and concurrent chains of steps advance at the same pace.
 */
import type { BranchCall, BranchInvoker, CallEnd } from '@assent/engine';
import type { Endpoint, Outcome } from '@assent/protocol';

/** A call's outcome, and its duration in milliseconds. */
export interface Reply {
  readonly outcome: Outcome;
  readonly afterMs: number;
}

export interface PlayedCall {
  readonly call: BranchCall;
  readonly maySend: () => boolean;
  readonly end: (end: CallEnd) => void;
}

export function isRollback(op: BranchCall['op']): boolean {
  return op === 'compensate' || op === 'undo' || op === 'cancel';
}

export class PlayedCalls implements BranchInvoker {
  private readonly queued: PlayedCall[] = [];
  /** The first calls of child sagas. Starting a child takes a round, like any other step. */
  private readonly starting: PlayedCall[] = [];
  private readonly started = new Set<string>();
  private readonly inFlight = new Set<PlayedCall>();

  /** `hasFunction` tells the child sagas that really run from those that a stub replaces. */
  constructor(private readonly hasFunction: (contract: string) => boolean) {}

  invoke(call: BranchCall, maySend: () => boolean): Promise<CallEnd> {
    const isNewChild = call.gid.startsWith('child-') && !this.started.has(call.gid);
    this.started.add(call.gid);
    return new Promise((end) => (isNewChild ? this.starting : this.queued).push({ call, maySend, end }));
  }

  participantOf(): string {
    return 'stubs';
  }

  problemOf(): null {
    return null;
  }

  replacesChild(endpoint: Endpoint): boolean {
    return !('contract' in endpoint && this.hasFunction(endpoint.contract));
  }

  close(): Promise<void> {
    return Promise.resolve();
  }

  isCalling(gid: string): boolean {
    return [...this.inFlight].some(({ call }) => call.gid === gid);
  }

  /** Returns the calls of the next round. The engine replaces a call that has become outdated, and `idle` waits for that. */
  async nextRound(idle: () => Promise<void>): Promise<readonly PlayedCall[]> {
    const round: PlayedCall[] = [];
    let outdated: readonly PlayedCall[];
    this.queued.push(...this.starting.splice(0));
    do {
      await idle();
      const queued = this.queued.splice(0);
      outdated = queued.filter(({ maySend }) => !maySend());
      for (const { end } of outdated) end({ kind: 'withdrawn' });
      for (const one of queued) if (!outdated.includes(one)) round.push(one);
    } while (outdated.length > 0);
    for (const one of round) this.inFlight.add(one);
    return round.length === 0 && this.starting.length > 0 ? this.nextRound(idle) : round;
  }

  reply(played: PlayedCall, { outcome, afterMs }: Reply): void {
    this.inFlight.delete(played);
    played.end({ kind: 'ended', outcome, durationMs: afterMs });
  }
}
