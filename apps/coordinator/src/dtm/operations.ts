/** dtm's administrative requests: listing transactions, force-stopping one, and triggering retries. */
import { everyTransaction, type SearchFilter } from '@assent/engine';
import type { Status } from '@assent/protocol';
import type { FastifyReply } from 'fastify';
import { fillPage } from '../admin/search/find-page.js';
import { readCursor, writeCursor } from '../admin/search/list-query.js';
import { creatorFilterOf, type Ownership, principalOf } from '../rest/access/index.js';
import type { StoreHandle } from '../rest/handles.js';
import { DtmError, failure } from './answers.js';
import { WORKFLOW } from './progress.js';
import type { DtmQueries } from './query.js';
import { readGid, readTransaction } from './request.js';
import { type DtmStatus, statusOf } from './state.js';
import type { DtmTransactions } from './transactions.js';

/** Maps dtm statuses to ours. dtm reports both running sagas and committing transactions as `submitted`. */
const statusesByWord: Readonly<Record<DtmStatus, readonly Status[]>> = {
  prepared: ['active'],
  submitted: ['active', 'committing'],
  succeed: ['committed'],
  aborting: ['aborting'],
  failed: ['aborted'],
};

/** Returns a query parameter of a list request as a string, which is empty if the parameter is missing. */
export type ListText = (name: 'gid' | 'position' | 'status' | 'transType' | 'createTimeStart' | 'createTimeEnd') => string;

export class DtmOperations {
  constructor(
    private readonly store: StoreHandle,
    private readonly ownership: Ownership,
    private readonly transactions: DtmTransactions,
    private readonly queries: DtmQueries,
  ) {}

  /** Lists transactions, newest first. `next_position` is empty on the last page. */
  async list(text: ListText, limit: number, reply: FastifyReply): Promise<object> {
    if (text('gid') !== '') {
      const row = await this.queries.transaction(readGid(text('gid')).gid, reply);
      return { transactions: row === null ? [] : [row], next_position: '' };
    }
    const principal = principalOf(reply);
    const cipher = this.ownership.cursorCipherFor(principal);
    const after = text('position') === '' ? null : readCursor(text('position'), cipher);
    const filter = { ...filterIn(text), createdBy: creatorFilterOf(principal) };
    const { items, next } = await fillPage(this.store.get().search, { filter, order: 'newest', after, limit });
    const rows = await Promise.all(items.map(({ gid }, index) => this.queries.transaction(gid, reply, index + 1)));
    const isWanted = (row: { readonly status: string } | null) => row !== null && (text('status') === '' || row.status === text('status'));
    return { transactions: rows.filter(isWanted), next_position: next === null ? '' : writeCursor(next, cipher) };
  }

  /** Aborts an undecided transaction and waits for its rollback. If calls continue instead, the response says how an operator ends them. */
  async forceStop(body: unknown, reply: FastifyReply): Promise<null> {
    const view = await this.transactions.find(readTransaction(body), reply);
    const { gid, status } = view;
    const refusal = `global transaction force stop error. status: ${statusOf(view)}. error:`;
    if (status === 'committed' || status === 'aborted') throw failure(refusal);
    if (status === 'committing') throw failure(`${refusal} it has committed, and its calls continue. ${howToStop(gid)}`);
    const isWorkflow = (await this.transactions.definitionOf(gid))?.dialect?.type === WORKFLOW;
    // An abort would trigger an immediate check-back, which could deliver the message.
    if (view.pattern === 'message' && !isWorkflow && status === 'active')
      throw failure(`${refusal} only the sender of a prepared message can decide it. ${howToStop(gid)}`);
    const reason = isWorkflow ? 'stopped by force; its finished steps are not undone' : 'stopped by force';
    const stopped = status === 'active' ? await this.transactions.rollBack(view, { message: reason }, reply) : view;
    await this.transactions.ended(stopped, reply).catch((error: unknown) => {
      if (!(error instanceof DtmError) || error.status !== 425) throw error;
      throw new DtmError(425, `It has aborted, and its rollback continues. ${howToStop(gid)} ONGOING`);
    });
    return null;
  }

  /** Immediately sends the calls that are waiting for a retry. Restarts a workflow that has not finished. */
  async retryNow(body: unknown, reply: FastifyReply): Promise<null> {
    const view = await this.transactions.find(readTransaction(body), reply).catch((error: unknown) => {
      throw error instanceof DtmError ? new DtmError(500, 'no such transaction') : error;
    });
    await this.transactions.retry(view, reply);
    return null;
  }

  /** Like `retryNow`, for the caller's oldest `limit` transactions that need attention. */
  async retryAll(limit: number, reply: FastifyReply): Promise<object> {
    const filter: SearchFilter = { ...everyTransaction, attention: 'any', createdBy: principalOf(reply).name };
    const { items, next } = await this.store.get().search.page({ filter, order: 'oldest', after: null, limit });
    let count = 0;
    for (const { gid } of items) {
      if (await this.transactions.callNow(await this.transactions.find({ gid, givenGid: gid }, reply), reply)) count += 1;
    }
    return { succeed_count: count, has_remaining: next !== null };
  }
}

function howToStop(gid: string): string {
  return `To end a call that can never succeed, run "assent resolve ${gid} --force" with its branch, operation and outcome; "assent show ${gid}" lists them.`;
}

function filterIn(text: ListText): SearchFilter {
  const status = text('status');
  return {
    ...everyTransaction,
    statuses: Object.hasOwn(statusesByWord, status) ? statusesByWord[status as DtmStatus] : [],
    name: text('transType') === '' ? null : text('transType'),
    createdFromMs: momentIn(text('createTimeStart')),
    createdBeforeMs: momentIn(text('createTimeEnd')),
  };
}

/** Parses a time in milliseconds since the epoch. Returns `null` if the text is empty or not a number. */
function momentIn(text: string): number | null {
  return /^[0-9]{1,15}$/.test(text) ? Number(text) : null;
}
