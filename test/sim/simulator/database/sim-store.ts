/**
 * The store as seen by one process, over connections that are slow, break or become silent. A packet that was sent before its connection
 * broke may still arrive, even much later, and a process that is gone gets no answer.
 */
import {
  type AttemptRow,
  type AuditRow,
  type CommandRow,
  type CommitStatus,
  type ControlOrder,
  type FlushBatch,
  type FlushResult,
  type Incarnation,
  type LockStore,
  type NodeRow,
  type ParticipantControl,
  type ParticipantControlStore,
  type StoredTransaction,
  StoreUnavailableError,
  type TransactionStore,
} from '@assent/engine';
import type { Policy } from '@assent/protocol';
import type { Faults, Marks, SimProcess, SimRandom, Timeline } from '../kernel/index.js';
import type { SimDatabase } from './sim-database.js';

/** One way, in milliseconds. */
const LATENCY_MS = [0.2, 2] as const;
const SLOW_MS = [300, 3_000] as const;
/** Some late packets arrive before their flush is settled, others long after. */
const SOON_MS = [0, 4] as const;
const LATE_MS = [4, 6_000] as const;
/** The driver's timeout for a silent connection. */
const SILENCE_MS = [800, 2_500] as const;

/** MySQL's MEDIUMTEXT. */
const ROW_BYTES = 16_777_215;

const BROKEN: FlushResult = { kind: 'unknown', message: 'the connection broke' };
const NO_CONNECTION: FlushResult = { kind: 'retryable', message: 'no connection', isUnsent: true };
/** Everything that an adapter makes of an error number. */
const ERRORS: readonly FlushResult[] = [
  { kind: 'retryable', message: 'read-only' },
  { kind: 'retryable', message: 'conflict', isConflict: true },
  { kind: 'locked', message: 'lock wait timeout' },
  { kind: 'data_error', message: 'too long' },
  { kind: 'fenced', message: 'the counter cannot be null' },
  { kind: 'unknown', message: 'error in a replication hook' },
];

/** Points at which a process may be killed or stopped. */
export type StorePoint = 'flush sent' | 'flush committed';

export interface StoreContext {
  readonly timeline: Timeline;
  readonly database: SimDatabase;
  readonly process: SimProcess;
  readonly faults: Faults;
  readonly random: SimRandom;
  readonly marks: Marks;
  /** Called for every flush before it is sent. */
  readonly cut: (batch: FlushBatch) => void;
  /** Called at every such point; may kill or stop the process. */
  readonly reached: (point: StorePoint) => void;
}

interface Delivery<T> {
  /** Runs when the packet arrives. */
  readonly run: () => Promise<T>;
  /** The result for the caller if the connection breaks. */
  readonly broken: (settle: Settle<T>) => void;
  /** The result for the caller if there is no connection. */
  readonly refused: (settle: Settle<T>) => void;
  readonly fault: 'none' | 'lost' | 'unanswered' | 'late';
}

interface Settle<T> {
  readonly resolve: (value: T) => void;
  readonly reject: (error: Error) => void;
}

interface Once {
  (how: () => void, afterMs: number): void;
  whenSettled?: () => void;
}

interface Answering<T> {
  readonly caller: Settle<T>;
  readonly settle: Once;
  readonly broken: () => void;
}

export class SimStore implements TransactionStore, ParticipantControlStore {
  readonly rowBytes = ROW_BYTES;
  /** True while no packet passes between this process and the database. */
  isSilent = false;
  private readonly open = new Set<() => void>();

  constructor(private readonly context: StoreContext) {}

  readonly locks: LockStore = {
    read: (...query) => this.ask(() => this.context.database.store.locks.read(...query)),
    // An empty sweep draws no random numbers, so that the known seeds keep showing what they have shown.
    readQueued: async (...query) => {
      const read = () => this.context.database.store.locks.readQueued(...query);
      return (await read()).length === 0 ? [] : this.ask(read);
    },
    readWaiters: (...query) => this.ask(() => this.context.database.store.locks.readWaiters(...query)),
    move: (...change) => this.write(() => this.context.database.store.locks.move(...change)),
    enqueue: (...change) => this.write(() => this.context.database.store.locks.enqueue(...change)),
    dequeue: (...change) => this.write(() => this.context.database.store.locks.dequeue(...change)),
  };

  breakConnections(): void {
    for (const breaks of [...this.open]) breaks();
  }

  enter(node: { readonly incarnation: Incarnation; readonly name: string }): Promise<{ readonly nowMs: number }> {
    return this.ask(() => this.context.database.enter(node));
  }

  leave(incarnation: Incarnation): Promise<void> {
    return this.ask(() => this.context.database.leave(incarnation));
  }

  flush(batch: FlushBatch): Promise<FlushResult> {
    const { faults, reached, process } = this.context;
    if (process.isGone) return forever();
    this.context.cut(batch);
    if (faults.strikes('deadlock')) return this.answerOnly({ kind: 'retryable', message: 'deadlock' });
    if (faults.strikes('false-error')) return this.flushWithFalseError(batch);
    const fault = faults.strikes('flush-lost')
      ? 'lost'
      : faults.strikes('ack-lost')
        ? 'unanswered'
        : faults.strikes('late-packet')
          ? 'late'
          : 'none';
    const sent = this.deliver<FlushResult>({
      run: () => this.carryOutFlush(batch, fault),
      broken: ({ resolve }) => resolve(BROKEN),
      refused: ({ resolve }) => resolve(NO_CONNECTION),
      fault,
    });
    reached('flush sent');
    return sent;
  }

  resolveCommit(incarnation: Incarnation, flushes: number): Promise<CommitStatus> {
    return this.ask(() => this.context.database.resolveCommit(incarnation, flushes));
  }

  read(gid: string): Promise<StoredTransaction | null> {
    return this.ask(() => this.context.database.store.read(gid));
  }

  readMany(gids: readonly string[]): Promise<readonly StoredTransaction[]> {
    return this.ask(() => this.context.database.store.readMany(gids));
  }

  readAttempts(gid: string): Promise<readonly AttemptRow[]> {
    return this.ask(() => this.context.database.store.readAttempts(gid));
  }

  readAudit(gid: string): Promise<readonly AuditRow[]> {
    return this.ask(() => this.context.database.store.readAudit(gid));
  }

  findAudit(ids: readonly string[]): Promise<readonly AuditRow[]> {
    return this.ask(() => this.context.database.store.findAudit(ids));
  }

  readDue(...query: Parameters<TransactionStore['readDue']>): Promise<readonly StoredTransaction[]> {
    return this.ask(() => this.context.database.store.readDue(...query));
  }

  readWaiting(participant: string, afterGid: string, limit: number): Promise<readonly string[]> {
    return this.ask(() => this.context.database.store.readWaiting(participant, afterGid, limit));
  }

  readOwned(incarnation: Incarnation, limit: number): Promise<readonly StoredTransaction[]> {
    return this.ask(() => this.context.database.store.readOwned(incarnation, limit));
  }

  readOwnedGids(incarnation: Incarnation, limit: number): Promise<readonly string[]> {
    return this.ask(() => this.context.database.store.readOwnedGids(incarnation, limit));
  }

  readNodes(): Promise<readonly NodeRow[]> {
    return this.ask(() => this.context.database.store.readNodes());
  }

  readCommands(incarnation: Incarnation, afterId: string, limit: number): Promise<readonly CommandRow[]> {
    return this.ask(() => this.context.database.store.readCommands(incarnation, afterId, limit));
  }

  readRemainingCommands(ids: readonly string[]): Promise<readonly string[]> {
    return this.ask(() => this.context.database.store.readRemainingCommands(ids));
  }

  readLocked(gids: readonly string[]): Promise<readonly string[]> {
    return this.ask(() => this.context.database.store.readLocked(gids));
  }

  readPolicies(): Promise<readonly Policy[]> {
    return this.ask(() => this.context.database.readPolicies());
  }

  readControls(): Promise<readonly ParticipantControl[]> {
    return this.ask(() => this.context.database.controls.readControls());
  }

  order(order: ControlOrder): Promise<ParticipantControl> {
    return this.ask(() => this.context.database.controls.order(order));
  }

  async close(): Promise<void> {
    this.breakConnections();
  }

  private flushWithFalseError(batch: FlushBatch): Promise<FlushResult> {
    const random = this.context.faults.streamOf('false-error');
    const error = random.pick(ERRORS);
    // A data error for a batch that then does not commit would be a true one, after which the engine gives up on the row.
    const fault = error.kind !== 'data_error' && random.chance(0.3) ? 'late' : 'none';
    return this.deliver<FlushResult>({
      run: async () => {
        const result = await this.carryOutFlush(batch, fault);
        return result.kind === 'committed' ? error : result;
      },
      broken: ({ resolve }) => resolve(fault === 'late' ? error : BROKEN),
      refused: ({ resolve }) => resolve(NO_CONNECTION),
      fault,
    });
  }

  private async carryOutFlush(batch: FlushBatch, fault: Delivery<FlushResult>['fault']): Promise<FlushResult> {
    const { database, marks, reached } = this.context;
    const result = await database.flush(batch);
    if (fault === 'late' && (result.kind === 'committed' || result.kind === 'fenced')) marks.reach(`late packet ${result.kind}`);
    if (result.kind === 'committed') reached('flush committed');
    return result;
  }

  /** For operations that can be repeated: every failure is a `StoreUnavailableError`. */
  private ask<T>(run: () => Promise<T>): Promise<T> {
    const { faults, process } = this.context;
    if (process.isGone) return forever();
    const fault = !faults.strikes('read-error') ? 'none' : faults.between('read-error', 0, 1) < 0.5 ? 'lost' : 'unanswered';
    const fail = ({ reject }: Settle<T>) => reject(new StoreUnavailableError('the connection broke'));
    return this.deliver({ run, broken: fail, refused: fail, fault });
  }

  /** For writes that no fence protects, and that may therefore take effect long after they have failed. */
  private write<T>(run: () => Promise<T>): Promise<T> {
    if (this.context.process.isGone || !this.context.faults.strikes('late-packet')) return this.ask(run);
    const fail = ({ reject }: Settle<T>) => reject(new StoreUnavailableError('the connection broke'));
    return this.deliver({ run, broken: fail, refused: fail, fault: 'late' });
  }

  private answerOnly(result: FlushResult): Promise<FlushResult> {
    return new Promise((resolve) => {
      this.context.process.after(this.latency() * 2, () => resolve(result));
    });
  }

  /** Sends a packet now or, if the process is stopped, when it resumes. */
  private deliver<T>(packet: Delivery<T>): Promise<T> {
    return new Promise<T>((resolve, reject) => {
      this.context.process.deliver(() => this.send(packet, { resolve, reject }));
    });
  }

  private send<T>({ run, broken, refused, fault }: Delivery<T>, caller: Settle<T>): void {
    const { timeline, database } = this.context;
    const settle = this.settleOnce();
    const breaks = () => settle(() => broken(caller), 0);
    if (database.isUnavailable) {
      settle(() => refused(caller), this.latency());
      return;
    }
    this.open.add(breaks);
    settle.whenSettled = () => this.open.delete(breaks);
    if (this.isSilent || fault === 'lost') {
      settle(() => broken(caller), this.isSilent ? this.silence() : this.latency());
      return;
    }
    if (fault === 'late') settle(() => broken(caller), this.latency());
    timeline.after(fault === 'late' ? this.lateness() : this.travel(), () => {
      if (database.isUnavailable) breaks();
      else void this.arrive(run, fault, { caller, settle, broken: () => broken(caller) });
    });
  }

  /** Passes the first result to the caller, in its own process. */
  private settleOnce(): Once {
    const { timeline, process } = this.context;
    let isSettled = false;
    const settle: Once = (how, afterMs) => {
      timeline.after(afterMs, () => {
        process.deliver(() => {
          if (isSettled) return;
          isSettled = true;
          settle.whenSettled?.();
          how();
        });
      });
    };
    return settle;
  }

  private async arrive<T>(run: () => Promise<T>, fault: Delivery<T>['fault'], { caller, settle, broken }: Answering<T>): Promise<void> {
    let answer: () => void;
    try {
      const value = await run();
      answer = () => caller.resolve(value);
    } catch (error) {
      answer = () => caller.reject(error as Error);
    }
    if (fault === 'unanswered') settle(broken, 0);
    else if (this.isSilent) settle(broken, this.silence());
    else settle(answer, this.travel());
  }

  private travel(): number {
    const { faults } = this.context;
    return this.latency() + (faults.strikes('slow-store') ? faults.between('slow-store', ...SLOW_MS) : 0);
  }

  private lateness(): number {
    const { faults } = this.context;
    const [min, max] = faults.between('late-packet', 0, 1) < 0.4 ? SOON_MS : LATE_MS;
    return faults.between('late-packet', min, max);
  }

  private silence(): number {
    return this.context.random.between(...SILENCE_MS);
  }

  private latency(): number {
    return this.context.random.between(...LATENCY_MS);
  }
}

function forever<T>(): Promise<T> {
  return new Promise<T>(() => {});
}
