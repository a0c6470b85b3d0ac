/** The `Dialect` of PostgreSQL: each local transaction runs on a pooled connection of its own. */

import { Scope } from '@assent/context';
import type { DataSource, QueryRunner } from 'typeorm';
import { PostgresQueryRunner } from 'typeorm/driver/postgres/PostgresQueryRunner.js';
import { type LocalTransactionLimits } from '../../core/local/index.js';
import {
  DeferredStart,
  isWriteInReadOnlyTransaction,
  kindOfPostgresError,
  numbered,
  type PostgresClient,
  PostgresPools,
  type PostgresSettings,
  postgresSettings,
  silenceMsOf,
} from '../servers/index.js';
import { beginOnPool, inheritListeners, OutsideReads, type ReadOnlyConnections } from './pools.js';
import { postgresPoolsOf } from './postgres-pools.js';
import { connectionOf, hasHooks, methodsOf, ownRunner, type Send, watchQueryRunners } from './query-runners.js';
import { isReleasedError, type RunnerBoundary, type RunnerDialect } from './runner-session.js';

const original = methodsOf(PostgresQueryRunner.prototype);
const originalStart: unknown = Reflect.get(PostgresQueryRunner.prototype, 'startTransaction');

/** The events with which a subscriber could tell that START was deferred. */
const START_EVENTS = ['beforeTransactionStart', 'afterTransactionStart', 'beforeQuery', 'afterQuery'];

/** A query runner with the state that this file stores on it, and the private TypeORM members that this file uses. */
interface Runner extends QueryRunner {
  /** Set for the runner of a local transaction. */
  assentLimits?: PostgresSettings;
  /** Set if START may wait for the first statement. */
  assentDeferred?: DeferredStart;
  assentLastSql?: string;
  readonly databaseConnection?: PostgresClient;
  /** Returns the connection to the pool. */
  releaseCallback?: ((reason: Error) => void) | undefined;
  /** Releases the connection with an error, which makes the pool close it. The public `release` passes none, so the pool would keep it. */
  releasePostgresConnection(reason: Error): Promise<void>;
}

/** Creates the dialect. Afterwards, code in a local transaction can neither write through the data source nor start another transaction. */
export function openPostgres(dataSource: DataSource, limits: LocalTransactionLimits): RunnerDialect {
  const inside = new Scope();
  const pools = new PostgresPools(postgresPoolsOf(dataSource.driver), { silenceMs: silenceMsOf(limits), answerMs: limits.answerMs });
  const discard = (runner: QueryRunner) => closeConnection(runner as Runner, pools);
  const reads = new OutsideReads(dataSource, limits, postgresReads(dataSource, limits, discard));
  watchQueryRunners(dataSource, {
    inside,
    original,
    sendOutside: (...statement) => reads.query(...statement),
    sender: (...parts) => sender(dataSource, ...parts),
  });
  const pool = {
    createRunner: () => Object.assign(ownRunner(dataSource), { assentLimits: limits }),
    connect: (runner: QueryRunner) => runner.connect(),
    discard,
    renew: () => pools.renew(),
  };
  const deferred = new DeferredStart(`START ${postgresSettings(limits)}`, limits);
  const defer = (runner: QueryRunner) => {
    if (!isStartCustomized(dataSource, runner)) (runner as Runner).assentDeferred = deferred;
  };
  return {
    name: 'postgres',
    kindOf: (error) => (isReleasedError(error) ? 'over' : kindOfPostgresError(error)),
    begin: (replace) => beginOnPool(pool, limits.answerMs, replace),
    beginDeferred: () => beginOnPool(pool, limits.answerMs, defer),
    guard: (work) => inside.run(work),
    readOnly: (work) => inside.run(work),
    limited: (workMs) => limitedTo(workMs, limits),
    snapshot(workMs) {
      // Set the isolation level in START, because PostgreSQL cannot change it after a hook has run a query. Repeating it is allowed.
      const limited = limitedTo(workMs, { ...limits, isolation: 'REPEATABLE READ' });
      const replace = (runner: QueryRunner) => {
        limited.replace(runner);
        const start = runner.startTransaction.bind(runner);
        runner.startTransaction = () => start('REPEATABLE READ');
      };
      return { ...limited, replace };
    },
    endOfSession({ databaseConnection }: Runner) {
      return databaseConnection === undefined ? undefined : pools.endOf(databaseConnection);
    },
    discard,
    renew: pool.renew,
  };
}

function isStartCustomized({ subscribers }: DataSource, runner: QueryRunner): boolean {
  const isObserved = subscribers.some((subscriber) => START_EVENTS.some((event) => event in subscriber));
  return isObserved || hasHooks(runner) || runner.startTransaction !== originalStart;
}

function limitedTo(workMs: number, limits: PostgresSettings): RunnerBoundary {
  return {
    replace(runner) {
      (runner as Runner).assentLimits = { ...limits, workMs };
    },
    workMs: () => workMs,
    // The server cancels the statement itself, through `statement_timeout`.
    interrupt: () => Promise.resolve(),
  };
}

/** Closes the connection of a runner instead of returning it to the pool. */
async function closeConnection(runner: Runner, pools: PostgresPools): Promise<void> {
  const client = await connectionOf<PostgresClient>(runner);
  const { releaseCallback, assentLastSql } = runner;
  // Delay closing the connection while its COMMIT is waiting for a standby.
  if (client?.readyForQuery === false && releaseCallback !== undefined && assentLastSql === 'COMMIT')
    runner.releaseCallback = (reason) => void pools.replicated(client).then(() => releaseCallback(reason));
  await runner.releasePostgresConnection(new Error('The connection did not respond, or its transaction did not end'));
}

/** Wraps `send` to convert placeholders to `$1` style, and to apply a local transaction's limits when it begins. */
function sender({ logger }: DataSource, of: QueryRunner, send: Send, kind: 'plain' | 'hooked'): Send {
  const runner = of as Runner;
  return (sql, parameters, isStructured) => {
    runner.assentLastSql = sql;
    const limits = runner.assentLimits;
    if (limits === undefined || sql !== 'START TRANSACTION') return send(numbered(sql, parameters), parameters, isStructured);
    const { assentDeferred: deferred, databaseConnection: client } = runner;
    if (client !== undefined && deferred?.attachTo(client) === true) {
      logger.logQuery(deferred.sql, undefined, runner);
      return Promise.resolve();
    }
    return kind === 'plain' ? send(`START ${postgresSettings(limits)}`) : startThroughHooks(runner, send, postgresSettings(limits));
  };
}

/**
 * Begins a transaction on a runner that has hooks. A hook may look for the exact text START TRANSACTION, and may follow it with a query,
 * after which the isolation level is fixed. The settings are therefore added at the connection, or sent later if a hook changed the text.
 */
async function startThroughHooks(runner: Runner, send: Send, settings: string): Promise<void> {
  const client = (await connectionOf<{ query: Send }>(runner)) ?? { query: send };
  const { query } = client;
  let isSet = false;
  client.query = (sql, ...rest) => {
    isSet ||= sql === 'START TRANSACTION';
    return query.call(client, sql === 'START TRANSACTION' ? `START ${settings}` : sql, ...rest);
  };
  try {
    await send('START TRANSACTION');
  } finally {
    client.query = query;
  }
  if (!isSet) await send(`SET ${settings}`);
}

/** The PostgreSQL implementation of `OutsideReads`. Each SELECT gets a read-only transaction, as a pooler may reassign the session. */
function postgresReads({ driver }: DataSource, { workMs }: LocalTransactionLimits, discard: RunnerDialect['discard']): ReadOnlyConnections {
  return {
    prepare: (opened) => inheritListeners(postgresPoolsOf(driver), postgresPoolsOf(opened.driver), 'connect', (pool) => pool._clients),
    async read(runner, statement) {
      await runner.query(`START TRANSACTION READ ONLY; SET LOCAL statement_timeout = ${workMs}`);
      const answer = await (runner.query as Send)(...statement);
      await runner.query('COMMIT');
      return answer;
    },
    isReusableAfter: () => false,
    discard,
    isWrite: isWriteInReadOnlyTransaction,
  };
}
