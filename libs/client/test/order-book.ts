/** Stands in for the database of a participant, with local transactions that end as a test chooses. */
import {
  BusinessRejection,
  commitInMethod,
  type DecidingDatabase,
  type LocalEnd,
  type LocalOutcome,
  type LocalRun,
  type LocalSteps,
} from '@assent/context';

export class OrderBook implements DecidingDatabase<string[]> {
  contract = 'shop.check';
  readonly rows: string[] = [];
  readonly runs: LocalRun[] = [];
  readonly log = { warn: jest.fn(), error: jest.fn() };
  /** While this is true, the initiator cannot read the records. */
  isDown = false;
  /** The call that has committed each gid, or `null` if it is rejected. */
  private readonly records = new Map<string, string | null>();

  /** Sends the COMMIT. `again` repeats the local transaction instead. */
  onCommit = async (commit: () => void, _again: () => Promise<LocalEnd>): Promise<LocalEnd> => {
    commit();
    return { kind: 'committed' };
  };
  subscriber: (() => void) | undefined;

  /** Stores an order with `commitWith`, whose work then returns the result of `end`. */
  store(end: () => unknown = () => 'stored'): Promise<unknown> {
    const work = async (rows: string[]) => {
      rows.push('order');
      return end();
    };
    return commitInMethod(async () => this, work);
  }

  async run<T>(run: LocalRun, steps: LocalSteps<string[], T>): Promise<LocalEnd> {
    this.runs.push(run);
    if (this.records.has(run.gid)) return { kind: 'taken' };
    const written: string[] = [];
    steps.accept(await steps.work(written));
    await steps.beforeCommit();
    const commit = () => {
      this.records.set(run.gid, run.id);
      this.rows.push(...written);
    };
    const end = await this.onCommit(commit, () => this.run(run, steps));
    if (end.kind === 'committed') steps.afterCommit();
    this.subscriber?.();
    return end;
  }

  async settle({ gid, id }: LocalRun): Promise<LocalOutcome> {
    if (this.isDown) return 'unknown';
    const committer = this.records.get(gid) ?? null;
    this.records.set(gid, committer);
    if (committer === null) return 'rolled back';
    return committer === id ? 'committed' : 'duplicate';
  }

  /** Answers the coordinator's question. */
  answer(gid: string): void {
    if (!this.records.has(gid)) throw new Error('The initiator may still commit');
    if (this.records.get(gid) === null) throw new BusinessRejection('rolled_back', 'Nothing has committed');
  }
}
