/** The loops of one incarnation: its heartbeat, the detection of dead nodes, and the scans for transactions and commands to load. */
import type { CommandExecutor } from './commands/index.js';
import type { Driver, DriverPorts } from './driver/index.js';
import type { BacklogLoader, FailureDetector, RecoveryScanner, SlowStart } from './ownership/index.js';
import { type Hints, noHints, type ParticipantControlStore } from './ports.js';
import { Loop } from './time.js';

/** The interval at which `tick` runs. */
const TICK_MS = 100;
/** The delay between two chunks while there is more to load. */
const NEXT_CHUNK_MS = 50;
/** Interval of the backlog loop when it has nothing to do. `runNow` starts its next round. */
const IDLE_INTERVAL_MS = 60_000;
/** The most transactions per participant that one round evicts because their calls are held back for a long time. */
const MAX_RESTED = 2_000;
/** How much more often a node with work but no hints reads commands, so that a pause reaches all children of a saga within a second. */
const READS_WITHOUT_HINTS = 5;

interface PeriodicParts
  extends Pick<DriverPorts, 'options' | 'clock' | 'random' | 'monitor' | 'lease' | 'scheduler' | 'writer' | 'dispatch'> {
  readonly driver: Driver;
  readonly executor: CommandExecutor;
  readonly failureDetector: FailureDetector;
  readonly recovery: RecoveryScanner;
  readonly backlog: BacklogLoader;
  readonly slowStart: SlowStart;
  readonly hints: Hints;
  readonly participantControl: Pick<ParticipantControlStore, 'readControls'>;
}

export class PeriodicWork {
  /** Loops that keep running during shutdown, because other nodes must still see this node as alive and waiting requests need responses. */
  private readonly vitalLoops: readonly Loop[];
  /** Loops that load transactions. A shutdown stops them first. */
  private readonly loadingLoops: readonly Loop[];
  private readonly commandLoop: Loop;
  private readonly backlogLoop: Loop;
  private hasMoreDue = false;
  private hasMoreAbandoned = false;
  private hasMoreCommands = false;
  private stopListening: () => void = () => undefined;

  constructor(private readonly parts: PeriodicParts) {
    this.vitalLoops = this.makeVitalLoops();
    this.commandLoop = this.makeCommandLoop();
    this.backlogLoop = this.makeBacklogLoop();
    this.loadingLoops = [...this.makeLoadingLoops(), this.commandLoop, this.backlogLoop];
  }

  start(): void {
    for (const loop of [...this.vitalLoops, ...this.loadingLoops]) loop.start();
    this.stopListening = this.parts.hints.listen(() => this.commandLoop.runNow());
  }

  loadBacklogNow(): void {
    this.backlogLoop.runNow();
  }

  stopLoading(): void {
    for (const loop of this.loadingLoops) loop.stop();
  }

  stop(): void {
    this.stopListening();
    for (const loop of [...this.vitalLoops, ...this.loadingLoops]) loop.stop();
  }

  private makeVitalLoops(): readonly Loop[] {
    return [
      this.loop(
        () => this.parts.options.leaseMs / 3,
        () => this.parts.writer.heartbeat(),
      ),
      this.loop(
        () => TICK_MS,
        () => this.tick(),
      ),
    ];
  }

  private makeLoadingLoops(): readonly Loop[] {
    const { leaseMs, claimEveryMs, maxInMemory } = this.parts.options;
    const jittered = (ms: number) => ms * (0.75 + this.parts.random.fraction() / 2);
    return [
      this.loop(
        () => this.parts.failureDetector.everyMs,
        async () => this.parts.recovery.setAbandoned(await this.parts.failureDetector.check()),
      ),
      this.loop(
        () => (this.hasMoreAbandoned ? NEXT_CHUNK_MS : this.parts.failureDetector.everyMs),
        async () => {
          this.hasMoreAbandoned = this.parts.lease.isValid() && (await this.parts.recovery.takeOver()) > 0;
        },
      ),
      this.loop(
        () => (this.hasMoreDue ? NEXT_CHUNK_MS : jittered(claimEveryMs)),
        async () => {
          this.hasMoreDue = this.parts.lease.isValid() && (await this.parts.recovery.claimDue()) > 0;
        },
      ),
      this.loop(
        () => leaseMs / 5,
        async () => {
          if (this.parts.lease.isValid()) await this.parts.recovery.claimLate();
        },
      ),
      this.loop(
        () => claimEveryMs * 2,
        () => this.parts.driver.calls.locks.sweep(),
      ),
      this.loop(
        () => leaseMs,
        () => this.parts.recovery.findOrphans(maxInMemory * 2),
      ),
      this.loop(
        () => this.parts.options.ordersEveryMs,
        async () => {
          this.parts.driver.calls.restHeld(MAX_RESTED);
          this.parts.dispatch.applyControls(await this.parts.participantControl.readControls());
        },
      ),
    ];
  }

  private makeBacklogLoop(): Loop {
    return this.loop(
      () => (this.parts.backlog.isBusy ? NEXT_CHUNK_MS : IDLE_INTERVAL_MS),
      async () => {
        if (this.parts.lease.isValid()) await this.parts.backlog.round();
      },
    );
  }

  private makeCommandLoop(): Loop {
    const reads = () => (this.parts.hints === noHints && !this.parts.failureDetector.isAlone ? READS_WITHOUT_HINTS : 1);
    let idleRounds = 0;
    return this.loop(
      () => (this.hasMoreCommands ? NEXT_CHUNK_MS : this.parts.options.commandsEveryMs / reads()),
      async () => {
        if (!this.hasMoreCommands && !this.parts.driver.expectsCommands && ++idleRounds % reads() !== 0) return;
        this.hasMoreCommands = this.parts.lease.isValid() && (await this.parts.executor.round());
      },
    );
  }

  private loop(intervalMs: () => number, round: () => Promise<void> | void): Loop {
    return new Loop(this.parts.scheduler, intervalMs, round, (error) => this.parts.monitor.alarm('loop_failed', String(error)));
  }

  /** Times out requests that await durability, updates the queue delay estimates, and resumes stalled calls. */
  private tick(): void {
    this.parts.driver.expectations.sweep();
    this.parts.dispatch.measure(this.parts.clock.monotonicMs());
    if (this.parts.driver.calls.stalled.resume(this.parts.slowStart.size)) this.parts.slowStart.grow();
  }
}
