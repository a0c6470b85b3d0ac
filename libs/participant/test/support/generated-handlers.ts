/**
 * Tests the invariant of docs/design.md#no-write-after-a-rollback: generates handlers, runs them on a database client, and compares the
 * table with a reference. HANDLERS and HANDLER_SEED choose a larger or different sample.
 */
import assert from 'node:assert/strict';
import { setImmediate as nextTurn, setTimeout as pause } from 'node:timers/promises';
import { BusinessRejection } from '@assent/context';
import fc from 'fast-check';
import { Latch } from './latch.js';

/**
 * `write` and `select` use the transaction, and `locked` first waits in vain for a lock in the handler's first run. `escape` and `read` use the global
 * client. So do `afterReturn` and `afterResponse`, which the handler does not await. `overrun` lasts until the time limit has passed.
 */
const WEIGHTS = {
  write: 16,
  delay: 8,
  select: 2,
  read: 3,
  afterReturn: 2,
  afterResponse: 2,
  reject: 3,
  fail: 2,
  escape: 1,
  locked: 1,
  overrun: 1,
};

type Action = keyof typeof WEIGHTS;
type Block = 'sequence' | 'parallel' | 'caught' | 'nested';
type Program = Action | readonly [Block, ...Program[]];

export interface HandlerTarget<Tx> {
  /** Returns whether the response was a success. With the limit `short`, the handler is expected to time out. */
  call(handler: (tx: Tx) => Promise<void>, limit: 'short' | 'long'): Promise<boolean>;
  inside(tx: Tx, sql: string): PromiseLike<unknown>;
  outside(sql: string): PromiseLike<unknown>;
  /** The client's own nested transactions. By default, the test sets savepoints with SQL. */
  readonly nest?: ((tx: Tx, work: (inner: Tx) => Promise<void>) => PromiseLike<unknown>) | undefined;
  /** True if the client itself refuses all use of a transaction while a nested one is open, as Prisma 8 does. */
  readonly suspendsOuter?: boolean | undefined;
  /** Reads without the client under test. */
  query(sql: string): Promise<{ name: string }[]>;
}

export const HANDLER_TABLES = [
  'CREATE TABLE written (name VARCHAR(80))',
  'CREATE TABLE locked (id INT PRIMARY KEY, n INT)',
  'INSERT INTO locked VALUES (1, 0)',
];

/** The caller runs this in a transaction that stays open. */
export const LOCK_ROW = 'UPDATE locked SET n = n + 1 WHERE id = 1';

/** Programs that have gone wrong in an earlier release. */
const EXAMPLES: readonly Program[] = [
  ['parallel', 'reject', ['sequence', 'delay', 'write']],
  ['sequence', 'write', 'overrun', 'write'],
  ['sequence', 'overrun', 'escape'],
  ['sequence', 'afterReturn', 'afterResponse', ['caught', ['nested', 'locked']], 'write'],
  ['sequence', 'write', ['caught', 'escape'], 'write'],
];

const FAILING: Program = ['caught', ['nested', 'write', 'delay', 'write', 'fail']];

/** Programs in which other code runs in parallel with a nested transaction. The last four lose nothing, and so must succeed. */
const OVERLAPS: readonly Program[] = [
  ['parallel', FAILING, ['sequence', 'write', 'write', 'write']],
  ['nested', ['parallel', FAILING, ['sequence', 'write', 'write', 'write']]],
  ['parallel', ['nested', 'write', 'write'], FAILING],
  ['parallel', FAILING, ['caught', ['nested', 'write', 'write']]],
  ['parallel', FAILING, ['sequence', 'write', FAILING]],
  ['parallel', FAILING, ['sequence', 'select', 'select', 'select']],
  ['parallel', ['nested', 'write', 'write'], ['sequence', 'write', 'write']],
  ['sequence', 'write', ['caught', ['nested', ['parallel', 'write', 'write'], ['nested', 'write'], 'fail']], 'write'],
  ['sequence', ['caught', ['nested', ['parallel', FAILING, ['sequence', 'write', 'write']], 'fail']], 'write'],
];

const BLOCKS: readonly Block[] = ['sequence', 'parallel', 'caught', 'nested'];

function programs(depth: number, blocks: readonly Block[], inParallel: readonly Block[]): fc.Arbitrary<Program> {
  const action = fc.oneof(...Object.entries(WEIGHTS).map(([name, weight]) => ({ arbitrary: fc.constant(name as Action), weight })));
  if (depth === 0) return action;
  return fc.constantFrom(...blocks).chain((block) => {
    const inner = programs(depth - 1, block === 'parallel' ? inParallel : blocks, inParallel);
    return fc.array(fc.oneof(action, inner), { minLength: 2, maxLength: 3 }).map((parts): Program => [block, ...parts]);
  });
}

interface Prediction {
  readonly throws: boolean;
  readonly done: readonly (readonly [Action, name: string])[];
}

/** The reference: the actions that a program reaches, without the writes that a nested transaction rolls back. */
function predict(program: Program, name: string): Prediction {
  if (typeof program === 'string') return { throws: ['reject', 'fail', 'escape'].includes(program), done: [[program, name]] };
  const [block, ...parts] = program;
  const all = parts.map((part, index) => predict(part, `${name}.${index}`));
  const thrower = all.findIndex(({ throws }) => throws);
  const done = (block === 'parallel' || thrower < 0 ? all : all.slice(0, thrower + 1)).flatMap((part) => part.done);
  const isUndone = ([action]: Prediction['done'][number]) => block === 'nested' && thrower >= 0 && ['write', 'locked'].includes(action);
  return { throws: thrower >= 0 && block !== 'caught', done: done.filter((one) => !isUndone(one)) };
}

function partsOf(program: Program): Program[] {
  return typeof program === 'string' ? [program] : [program, ...(program.slice(1) as Program[]).flatMap(partsOf)];
}

const nestedIn = (program: Program) => partsOf(program).filter((part) => part[0] === 'nested');
const fails = (program: Program) => predict(program, '').throws;

/** True if the outcome depends on timing: a nested transaction overlaps another, or fails while a write that should stay is running. */
function isRace(program: Program, writes: readonly Program[] = ['write', 'locked']): boolean {
  if (typeof program === 'string') return false;
  const [block, ...parts] = program;
  const disturbs = (one: Program, other: Program) =>
    nestedIn(one).some((nested) => nestedIn(other).length > 0 || (fails(nested) && partsOf(other).some((part) => writes.includes(part))));
  if (block === 'parallel' && parts.some((one, at) => parts.some((other, index) => index !== at && disturbs(one, other)))) return true;
  return parts.some((part) => isRace(part, block === 'nested' && fails(program) ? [] : writes));
}

/** Waits for all promises, including those that are added meanwhile. */
async function drain(started: Promise<unknown>[]): Promise<void> {
  while (started.length > 0) await Promise.allSettled(started.splice(0));
}

interface Place<Tx> {
  readonly tx: Tx;
  readonly run: number;
  readonly returned: Latch;
  /** The parallel parts, which may outlive their `Promise.all`. */
  readonly started: Promise<unknown>[];
}

class Execution<Tx> {
  private readonly responded = new Latch();
  private readonly started: Promise<unknown>[] = [];
  private runs = 0;
  /** The writes that each run has reason to expect. */
  private writes: { readonly run: number; readonly name: string; readonly isInside: boolean }[] = [];

  constructor(private readonly target: HandlerTarget<Tx>) {}

  /** The reference for races: the writes that the last run has seen succeed, except in nested transactions that it has seen fail. */
  get acknowledged(): string[] {
    return this.writes.filter(({ run }) => run === this.runs).map(({ name }) => name);
  }

  /** Returns whether the call has succeeded, once all code that it has started has finished. */
  async call(program: Program, name: string, limit: 'short' | 'long'): Promise<boolean> {
    const isSuccess = await this.target.call((tx) => {
      this.runs += 1;
      const place = { tx, run: this.runs, returned: new Latch(), started: this.started };
      const handled = this.perform(program, name, place).finally(() => place.returned.open());
      this.started.push(handled);
      return handled;
    }, limit);
    this.responded.open();
    await drain(this.started);
    return isSuccess;
  }

  private async perform(program: Program, name: string, place: Place<Tx>): Promise<void> {
    if (typeof program === 'string') return void (await this.act(program, name, place));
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
      this.writes = this.writes.filter((write) => !(write.run === run && write.isInside && write.name.startsWith(`${name}.`)));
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

  private act(action: Action, name: string, { tx, run, returned }: Place<Tx>): unknown {
    const { target } = this;
    const insert = `INSERT INTO written VALUES ('${name}')`;
    const writeAfter = (moment: Promise<unknown>) => {
      this.writes.push({ run, name, isInside: false });
      this.started.push(moment.then(() => target.outside(insert)).catch(() => undefined));
    };
    const actions: Record<Action, () => unknown> = {
      write: () => target.inside(tx, insert).then(() => this.writes.push({ run, name, isInside: true })),
      locked: () => (run === 1 ? target.inside(tx, LOCK_ROW).then(actions.write) : actions.write()),
      select: () => target.inside(tx, 'SELECT 1'),
      escape: () => target.outside(insert),
      read: () => target.outside('SELECT 1'),
      afterReturn: () => writeAfter(returned.opened.then(() => nextTurn())),
      afterResponse: () => writeAfter(this.responded.opened),
      delay: () => pause(name.length),
      overrun: () => this.responded.opened,
      reject: () => Promise.reject(new BusinessRejection('SOLD_OUT', name)),
      fail: () => Promise.reject(new Error(name)),
    };
    return actions[action]();
  }
}

export async function checkGeneratedHandlers<Tx>(target: HandlerTarget<Tx>): Promise<void> {
  const sample = { numRuns: Number(process.env.HANDLERS ?? 20), seed: Number(process.env.HANDLER_SEED ?? 1) };
  // The library cannot tell which code belongs to a savepoint that was set with SQL.
  const [overlaps, inParallel] = target.nest === undefined ? [[], BLOCKS.filter((block) => block !== 'nested')] : [OVERLAPS, BLOCKS];
  const queue = [...EXAMPLES, ...overlaps, ...fc.sample(programs(3, BLOCKS, inParallel), sample)].entries();
  const check = async (program: Program, name: string) => {
    const { throws, done } = predict(program, name);
    const namesOf = (...actions: Action[]) => done.filter(([action]) => actions.includes(action)).map(([, one]) => one);
    const overlap = partsOf(program).some((part) => part[0] === 'parallel' && nestedIn(part).length > 0);
    const races = target.suspendsOuter === true ? overlap : isRace(program);
    const execution = new Execution(target);
    const mayOverrun = races ? partsOf(program).includes('overrun') : namesOf('overrun').length > 0;
    const isSuccess = await execution.call(program, name, mayOverrun ? 'short' : 'long');
    const rows = (await target.query(`SELECT name FROM written WHERE name LIKE '${name}.%'`)).map((row) => row.name).sort();
    const mustSucceed = races ? isSuccess : !throws && namesOf('escape', 'overrun').length === 0;
    const written = races ? execution.acknowledged : namesOf('write', 'locked', 'afterReturn', 'afterResponse');
    const expected = mustSucceed ? written.sort() : [];
    const text = JSON.stringify(program);
    assert.deepEqual({ text, isSuccess, rows: [...rows] }, { text, isSuccess: mustSucceed, rows: expected });
  };
  const worker = async () => {
    for (const [index, program] of queue) await check(program, String(index));
  };
  for (const end of await Promise.allSettled(Array.from({ length: 6 }, worker))) if (end.status === 'rejected') throw end.reason;
}
