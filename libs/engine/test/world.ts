/** A coordinator for tests: nodes that share a database, participants, and a virtual clock. Tests choose the store. */
import { type Failpoints, isFinal, noFailpoints } from '@assent/protocol';
import { SeededRandom } from '../../../test/support/random.js';
import { Engine } from '../src/engine.js';
import type { EngineOptions } from '../src/options.js';
import { type Hints, noHints, type ParticipantControlStore } from '../src/ports.js';
import type { SearchPorts } from '../src/transaction-search.js';
import type { OutboxListener, StoredTransaction, TransactionStore } from '../src/transaction-store.js';
import { RecordingMonitor } from './recording-monitor.js';
import { ScriptedBranches } from './scripted-branches.js';
import { ProcessClock, VirtualClock } from './virtual-clock.js';

/** The tables of a memory database that tests read. */
export interface Tables {
  readonly transactions: ReadonlyMap<string, StoredTransaction>;
}

export interface Node<Store> {
  readonly engine: Engine;
  readonly store: Store;
  readonly monitor: RecordingMonitor;
  /** Ends the process without a shutdown. */
  crash(): void;
}

export class World<Database extends Tables, Store extends TransactionStore> {
  readonly clock = new VirtualClock();
  readonly branches = new ScriptedBranches(this.clock);
  /** Set these before `node`. By default there are no hints between nodes, no orders about participants, and no events. */
  hints: Hints = noHints;
  participants: ParticipantControlStore | undefined;
  outboxListener: OutboxListener | null = null;
  search: SearchPorts['search'];
  readonly random: SeededRandom;
  readonly database: Database;

  constructor(
    makeDatabase: (nowMs: () => number) => Database,
    private readonly openStore: (database: Database) => Store,
    seed = 1,
  ) {
    this.random = new SeededRandom(seed);
    this.database = makeDatabase(() => this.clock.databaseMs());
  }

  /** Creates a node that is not started. */
  node(nodeName: string, options: Partial<EngineOptions> = {}, failpoints: Failpoints = noFailpoints): Node<Store> {
    const store = this.openStore(this.database);
    const monitor = new RecordingMonitor();
    const process = new ProcessClock(this.clock);
    const ports = {
      store,
      invoker: this.branches.invokerFor(nodeName, process),
      clock: process,
      random: this.random,
      monitor,
      failpoints,
      hints: this.hints,
      search: this.search,
      localParticipants: this.branches.localParticipants,
      isUnfitFor: () => this.branches.unfitNodes.has(nodeName),
      ...(this.participants === undefined ? {} : { participants: this.participants }),
      ...(this.outboxListener === null ? {} : { outboxListener: this.outboxListener }),
    };
    return { engine: new Engine(ports, { ...options, nodeName }), store, monitor, crash: () => process.stop() };
  }

  /** Creates a node and starts it. */
  async start(nodeName: string, options: Partial<EngineOptions> = {}, failpoints: Failpoints = noFailpoints): Promise<Node<Store>> {
    const node = this.node(nodeName, options, failpoints);
    await this.clock.settled(node.engine.start());
    return node;
  }

  /** The process ends at once: it sends and receives nothing more. */
  crash(node: Node<Store>): void {
    node.crash();
  }

  row(gid: string): StoredTransaction {
    const row = this.database.transactions.get(gid);
    if (row === undefined) throw new Error(`the store holds no ${gid}`);
    return row;
  }

  statusOf(gid: string): string {
    return this.database.transactions.get(gid)?.status ?? 'absent';
  }

  /** Advances until all these transactions are final in the store. */
  async allFinal(gids: readonly string[], withinMs?: number): Promise<void> {
    const isDone = (gid: string) => {
      const row = this.database.transactions.get(gid);
      return row !== undefined && isFinal(row.status);
    };
    await this.clock.until(`final: ${gids.join(' ')}`, () => gids.every(isDone), withinMs);
  }
}
