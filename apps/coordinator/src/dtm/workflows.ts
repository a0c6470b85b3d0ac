/**
 * dtm workflows. The code runs in the client, which stores its progress here and is called again if it stops reporting progress. To the
 * engine, a workflow is a message without receivers: each finished step is a branch that makes no calls, and the check-back restarts the
 * workflow.
 */
import type { TransactionView } from '@assent/protocol';
import type { FastifyReply } from 'fastify';
import { principalOf } from '../rest/access/index.js';
import type { EngineHandle } from '../rest/handles.js';
import { DtmError, hasCode } from './answers.js';
import type { DtmDefinitions } from './definition.js';
import { progressOf, RESULT, WORKFLOW } from './progress.js';
import { type DtmGid, fieldsOf, lineIn, readTransaction, textOf } from './request.js';
import { type DtmStatus, notSubmittable, rollbackReasonOf } from './state.js';
import type { DtmTransactions } from './transactions.js';

/** Maps statuses to dtm's. A decided workflow counts as finished, because no calls follow its decision. */
const STATUSES: Readonly<Record<TransactionView['status'], DtmStatus>> = {
  active: 'prepared',
  committing: 'succeed',
  committed: 'succeed',
  aborting: 'failed',
  aborted: 'failed',
};

/** The outcome that a client reports at the end of a workflow. */
interface WorkflowEnd {
  readonly isSuccess: boolean;
  /** The workflow's result, base64-encoded. */
  readonly result: string;
  readonly reason: string;
}

function readEnd(body: unknown): WorkflowEnd {
  const { status, result, rollback_reason: reason } = fieldsOf(fieldsOf(body).req_extra);
  if (status !== 'succeed' && status !== 'failed') throw new DtmError(500, 'A workflow ends with the status succeed or failed.');
  return { isSuccess: status === 'succeed', result: textOf(result), reason: lineIn(reason) };
}

export class DtmWorkflows {
  constructor(
    private readonly engine: EngineHandle,
    private readonly definitions: Pick<DtmDefinitions, 'noteOf'>,
    private readonly transactions: Pick<DtmTransactions, 'begin' | 'find' | 'ended' | 'rollBack' | 'definitionOf'>,
  ) {}

  /** Starts a workflow, or returns the progress of its earlier runs. */
  async prepare(body: unknown, reply: FastifyReply): Promise<object> {
    const transaction = readTransaction(body);
    const { view } = await this.transactions.begin({ ...transaction, type: WORKFLOW }, 'initiator', reply).catch(async (error: unknown) => {
      throw error instanceof DtmError ? await this.readableRefusal(error, transaction) : error;
    });
    const { result, progresses } = progressOf((await this.transactions.definitionOf(view.gid)) ?? { branches: [] });
    const about = { gid: transaction.givenGid, status: STATUSES[view.status], rollback_reason: rollbackReasonOf(view), result };
    return { transaction: about, progresses };
  }

  /**
   * Puts a rejection into `transaction`, the only field that clients read, with the status `failed` so that they see the reason. Does so
   * only for a gid that was never started, because the status would otherwise be wrong.
   */
  private async readableRefusal(error: DtmError, { gid, givenGid }: DtmGid): Promise<DtmError> {
    if (error.status !== 409 || (await this.transactions.definitionOf(gid)) !== null) return error;
    const transaction = { gid: givenGid, status: 'failed', rollback_reason: error.message, result: '' };
    return new DtmError(409, error.message, { transaction, progresses: [] });
  }

  /** Finishes a workflow with the outcome that its client reports. */
  async submit(body: unknown, reply: FastifyReply): Promise<null> {
    const transaction = readTransaction(body);
    const end = readEnd(body);
    const found = await this.transactions.find(transaction, reply);
    const decided = await this.decide(found, end, reply).catch(async (error: unknown) => {
      const isLate = hasCode(error, 'already_decided', 'already_committing', 'already_aborting');
      throw isLate ? notSubmittable(await this.transactions.find(transaction, reply)) : error;
    });
    await this.transactions.ended(decided, reply);
    return null;
  }

  private async decide(view: TransactionView, { isSuccess, result, reason }: WorkflowEnd, reply: FastifyReply): Promise<TransactionView> {
    // A client reports only a business failure. After any other error, the workflow stays open and runs again.
    if (!isSuccess) return this.transactions.rollBack(view, { message: reason, cause: { kind: 'rejection' } }, reply);
    const engine = this.engine.get();
    const note = { id: RESULT, payload: result, bytes: Buffer.byteLength(result, 'base64') };
    if (result !== '') await engine.register(view.gid, { branch: this.definitions.noteOf(note), waitMs: 0 });
    return (await engine.submit(view.gid, { branches: null, by: principalOf(reply).name })).view;
  }
}
