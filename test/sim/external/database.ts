/** The deduplication records that the instances of a payment service share. The database can be away, and can lose the answer to a COMMIT. */
import type { BarrierRows, BarrierStore, BranchKey, HeldRow, Phase } from '../../../libs/participant/src/core/barrier/index.js';
import type { SimProcess, SimRandom } from '../simulator/kernel/index.js';

export class RecordsDatabase {
  isAway = false;
  /** The share of COMMITs that take effect, but report a failure. */
  lostCommits = 0;
  private readonly rows = new Map<string, HeldRow>();

  constructor(private readonly random: SimRandom) {}

  /** A transaction is atomic, because it runs within one event. Its process may be frozen or killed before and after it. */
  storeOf(process: SimProcess): BarrierStore<unknown> {
    const travel = () => new Promise<void>((resolve) => void process.after(this.random.between(1, 20), resolve));
    return {
      inTransaction: async (body) => {
        await travel();
        if (this.isAway) throw new Error('the database is away');
        const changed = new Map<string, HeldRow>();
        const { end, value } = await body(this.rowsOver(changed));
        if (end === 'commit') for (const [id, row] of changed) this.rows.set(id, row);
        await travel();
        if (end === 'commit' && this.random.chance(this.lostCommits)) throw new Error('COMMIT was not answered');
        return value;
      },
      insertInto: () => Promise.reject(new Error('not simulated')),
      purgeBatch: async () => ({ branches: 0, more: false }),
    };
  }

  private rowsOver(changed: Map<string, HeldRow>): BarrierRows<unknown> {
    const idOf = ({ gid }: BranchKey, phase: Phase) => `${gid} ${phase}`;
    const read = (id: string) => changed.get(id) ?? this.rows.get(id) ?? null;
    return {
      async insert(row) {
        const isNew = read(idOf(row, row.phase)) === null;
        if (isNew) changed.set(idOf(row, row.phase), row);
        return isNew;
      },
      lock: async (key, phase) => read(idOf(key, phase)),
      update: async (key, phase, { outcome, result }) =>
        void changed.set(idOf(key, phase), { ...read(idOf(key, phase))!, outcome, result }),
      completeSinceMs: async () => 0,
      work: (work) => work(undefined),
    };
  }
}
