/** Runs a generated program as a handler, and records what each run of that handler has seen. */
import { setImmediate as nextTurn, setTimeout as pause } from 'node:timers/promises';
import { inspect } from 'node:util';
import { BusinessRejection } from '@assent/context';
import type { DatabaseKind } from '../../../src/core/sql/index.js';
import { Latch } from '../latch.js';
import { BREAK_COMMIT, failingStatements, LOCK_ROW } from './database.js';
import { type FaultyNetwork, gidOf } from './faulty-network.js';
import type { Action, Case, Program } from './programs.js';

export type Response = 'succeeded' | 'rejected' | 'failed';

/** The target runs this after the handler has returned and before the COMMIT, as an ORM does with its unit of work. */
export type Flush = () => Promise<void>;

export type Handler<Tx> = (tx: Tx) => Promise<Flush>;

export interface HandlerTarget<Tx> {
  readonly database: DatabaseKind;
  readonly network?: FaultyNetwork;
  /** True if the target runs the `Flush` that a handler returns. Otherwise, the handler runs it itself. */
  readonly hasFlush?: boolean;
  /** Calls the action of a step. With the limit `short`, the handler is expected to time out. */
  call(gid: string, handler: Handler<Tx>, limit: 'short' | 'long'): Promise<Response>;
  /** Runs a local transaction of the application. */
  transaction(work: (tx: Tx) => Promise<unknown>): Promise<unknown>;
  inside(tx: Tx, sql: string): PromiseLike<unknown>;
  outside(sql: string): PromiseLike<unknown>;
  /** Sends a statement through another guarded pool for the same database. */
  readonly secondPool?: (sql: string) => Promise<unknown>;
  /** The client's own nested transactions. By default, the test sets savepoints with SQL. */
  readonly nest?: ((tx: Tx, work: (inner: Tx) => Promise<void>) => PromiseLike<unknown>) | undefined;
  /** True if the client itself refuses all use of a transaction while a nested one is open, as Prisma 8 does. */
  readonly suspendsOuter?: boolean | undefined;
  /** Reads without the client under test. */
  query<Row>(sql: string): Promise<Row[]>;
}

/** One run of the handler. A call has several if the library retries it. */
export class Run<Tx = unknown> {
  /** The writes that have succeeded in the transaction, except in nested transactions that have failed. */
  inside: string[] = [];
  /** The writes that were left running, which must happen if and only if the call succeeds. */
  readonly leftovers: string[] = [];
  readonly flushes: ((tx: Tx) => Promise<void>)[] = [];
  readonly returned = new Latch();
  end: 'returned' | 'rejected' | 'failed' | undefined;
  /** The responses that what has happened to the running handler rules out. */
  readonly excluded = new Set<Response>();

  exclude(...responses: Response[]): void {
    if (this.end === undefined) for (const response of responses) this.excluded.add(response);
  }
}

interface Place<Tx> {
  readonly tx: Tx;
  readonly run: Run<Tx>;
  /** The parallel parts, which may outlive their `Promise.all`. */
  readonly started: Promise<unknown>[];
}

/** Waits for all promises, including those that are added meanwhile. */
async function drain(started: Promise<unknown>[]): Promise<void> {
  while (started.length > 0) await Promise.allSettled(started.splice(0));
}

const insert = (name: string) => `INSERT INTO written VALUES ('${name}')`;

export class Execution<Tx> {
  readonly runs: Run<Tx>[] = [];
  private readonly responded = new Latch();
  private readonly started: Promise<unknown>[] = [];

  constructor(
    private readonly target: HandlerTarget<Tx>,
    private readonly name: string,
  ) {}

  /** Returns the response once all code that the call has started has finished. */
  async call([program, fault]: Case, limit: 'short' | 'long'): Promise<Response> {
    const { target } = this;
    const handle = async (tx: Tx, run: Run<Tx>): Promise<Flush> => {
      const flush = async () => {
        for (const one of run.flushes) await one(tx);
      };
      try {
        if (target.network === undefined && fault?.kind === 'commitError') await target.inside(tx, BREAK_COMMIT);
        await this.perform(program, this.name, { tx, run, started: this.started });
        if (target.hasFlush !== true) await flush();
        run.end = 'returned';
      } catch (error) {
        run.end = error instanceof BusinessRejection ? 'rejected' : 'failed';
        throw error;
      } finally {
        run.returned.open();
      }
      return flush;
    };
    const handler: Handler<Tx> = (tx) => {
      const run = new Run<Tx>();
      this.runs.push(run);
      const handled = handle(tx, run);
      this.started.push(handled);
      return handled;
    };
    const response = await target.call(gidOf(this.name), handler, limit);
    this.responded.open();
    await drain(this.started);
    return response;
  }

  private async perform(program: Program, name: string, place: Place<Tx>): Promise<void> {
    if (typeof program === 'string') return void (await this.actions(name, place)[program]());
    const [block, ...parts] = program;
    const inOrder = async (at: Place<Tx>) => {
      for (const [index, part] of parts.entries()) await this.perform(part, `${name}.${index}`, at);
    };
    // A handler that continues after an error has to wait for its parallel parts.
    const completely = (tx: Tx, started: Promise<unknown>[] = []) => {
      const finished = inOrder({ ...place, tx, started }).finally(() => drain(started));
      this.started.push(finished);
      return finished;
    };
    if (block === 'sequence') await inOrder(place);
    else if (block === 'rejecting') await inOrder(place).catch(() => Promise.reject(new BusinessRejection('ANY_ERROR', name)));
    else if (block === 'caught') await completely(place.tx).catch(() => undefined);
    else if (block === 'nested') await this.nest(place, name, (tx) => completely(tx));
    else {
      const running = parts.map((part, index) => this.perform(part, `${name}.${index}`, place));
      place.started.push(...running);
      await Promise.all(running);
    }
  }

  private async nest({ tx, run }: Place<Tx>, name: string, work: (tx: Tx) => Promise<void>): Promise<void> {
    try {
      await (this.target.nest?.(tx, work) ?? this.inSavepoint(tx, name, work));
    } catch (error) {
      run.inside = run.inside.filter((write) => !write.startsWith(`${name}.`));
      throw error;
    }
  }

  private async inSavepoint(tx: Tx, name: string, work: (tx: Tx) => Promise<void>): Promise<void> {
    const savepoint = `SAVEPOINT s${name.replaceAll('.', '_')}`;
    await this.target.inside(tx, savepoint);
    await work(tx).catch(async (error: unknown) => {
      await this.target.inside(tx, `ROLLBACK TO ${savepoint}`);
      throw error;
    });
  }

  private actions(name: string, { tx, run }: Place<Tx>): Record<Action, () => unknown> {
    const { target } = this;
    const isFirstRun = run === this.runs[0];
    const write = (through = tx) => target.inside(through, insert(name)).then(() => run.inside.push(name));
    const outside = async () => target.outside(insert(name));
    const secondPool = () => target.secondPool?.(insert(name)) ?? outside();
    const transaction = () => target.transaction(async (other) => target.inside(other, insert(name)));
    const refused = (action: () => Promise<unknown>) => action().finally(() => run.exclude('succeeded'));
    const leave = (moment: Promise<unknown>, action: () => PromiseLike<unknown>, written = name) => {
      run.leftovers.push(written);
      this.started.push(moment.then(action).catch(() => undefined));
    };
    const afterReturn = () => run.returned.opened.then(() => nextTurn());
    // A client unwinds its failed transaction in microtasks, during which its rollback hooks may write.
    const afterFlush = () =>
      leave(
        this.responded.opened.then(() => nextTurn()),
        () => target.outside(insert(`${name}.late`)),
        `${name}.late`,
      );
    return {
      write,
      select: () => target.inside(tx, 'SELECT 1'),
      locked: () => (isFirstRun ? target.inside(tx, LOCK_ROW).then(() => write()) : write()),
      read: () => target.outside('SELECT 1'),
      escape: () => refused(outside),
      fallback: () => outside().catch(() => write()),
      secondPool: () => refused(secondPool),
      transaction: () => refused(transaction),
      afterReturn: () => leave(afterReturn(), outside),
      afterResponse: () => leave(this.responded.opened, outside),
      secondPoolAfterResponse: () => leave(this.responded.opened, secondPool),
      transactionAfterReturn: () => leave(afterReturn(), transaction),
      transactionAfterResponse: () => leave(this.responded.opened, transaction),
      flush: () => run.flushes.push(async (outermost) => void (await write(outermost).then(afterFlush))),
      failedFlush: () =>
        run.flushes.push(() => {
          afterFlush();
          return Promise.reject(new Error(name));
        }),
      disconnect: () => isFirstRun && this.disconnect(run),
      cancelledRead: () => this.sendFailing(tx, 'read', () => run.exclude('rejected')),
      cancelledWrite: () => this.sendFailing(tx, 'write', () => run.exclude('rejected', 'succeeded')),
      delay: () => pause(name.length),
      overrun: () => this.responded.opened,
      reject: () => Promise.reject(new BusinessRejection('SOLD_OUT', name)),
      fail: () => Promise.reject(new Error(name)),
    };
  }

  private async disconnect(run: Run<Tx>): Promise<void> {
    if (await this.target.network?.disconnect(gidOf(this.name))) run.exclude('rejected', 'succeeded');
  }

  /** The statement can also fail for a reason of the handler's own, such as an earlier error in its transaction. */
  private async sendFailing(tx: Tx, kind: 'read' | 'write', onFailure: () => void): Promise<void> {
    try {
      await this.target.inside(tx, failingStatements(this.target.database)[kind]);
    } catch (error) {
      if (/canceling statement|was interrupted|disk is full/.test(inspect(error))) onFailure();
      throw error;
    }
  }
}
