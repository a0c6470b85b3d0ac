/** Formats transactions as rows of dtm's tables. Empty fields are omitted, because some clients cannot read `null`. */
import type { BranchDefinition, BranchView, Definition, Op, OpView, TransactionView } from '@assent/protocol';
import type { FastifyReply } from 'fastify';
import { LOCAL_PRINCIPAL, mayReadPayloads, type Ownership, type Principal, principalOf, senderOf } from '../rest/access/index.js';
import { isoTime } from '../rest/api/responses.js';
import type { EngineHandle, StoreHandle } from '../rest/handles.js';
import { DtmError, hasCode } from './answers.js';
import { progressOf, WORKFLOW } from './progress.js';
import { readGid } from './request.js';
import { type DtmStatus, rollbackReasonOf, statusOf } from './state.js';

/** The ops for which dtm stores a row per branch, by pattern, with the rollback op first. */
const opsByPattern: Readonly<Record<TransactionView['pattern'], readonly Op[]>> = {
  saga: ['compensate', 'action'],
  tcc: ['cancel', 'confirm'],
  xa: ['rollback', 'commit'],
  message: ['deliver'],
};

export class DtmQueries {
  constructor(
    private readonly engine: EngineHandle,
    private readonly store: StoreHandle,
    private readonly ownership: Ownership,
  ) {}

  async query(givenGid: string, reply: FastifyReply): Promise<object> {
    if (givenGid === '') throw new DtmError(500, 'no gid specified');
    const found = await this.find(readGid(givenGid).gid, reply);
    if (found === null) return { transaction: null, branches: [] };
    const { view, definition, creator } = found;
    const showsPayloads = mayRead(principalOf(reply), creator);
    const branches = branchRows(view, definition, showsPayloads);
    return { transaction: transactionRow(view, definition, 1, showsPayloads), branches };
  }

  /** Returns one row of a list, or `null` if the transaction does not exist or belongs to another service. */
  async transaction(gid: string, reply: FastifyReply, id = 1): Promise<TransactionRow | null> {
    const found = await this.find(gid, reply);
    return found === null ? null : transactionRow(found.view, found.definition, id, mayRead(principalOf(reply), found.creator));
  }

  private async find(gid: string, reply: FastifyReply) {
    const engine = this.engine.get();
    try {
      await this.ownership.check(senderOf(reply), gid, engine);
      const [view, [row]] = await Promise.all([engine.get(gid, []), this.store.get().store.readMany([gid])]);
      return row === undefined ? null : { view, definition: JSON.parse(row.definition) as Definition, creator: row.createdBy };
    } catch (error) {
      if (hasCode(error, 'not_found')) return null;
      throw error;
    }
  }
}

type TransactionRow = ReturnType<typeof transactionRow>;

function mayRead({ name, role }: Principal, creator: string): boolean {
  return name === creator || name === LOCAL_PRINCIPAL.name || mayReadPayloads(role);
}

/** Formats a transaction as a dtm row. Clients expect `id` to be a small integer. */
function transactionRow(view: TransactionView, { dialect, checkBack }: Definition, id: number, showsPayloads: boolean) {
  const finishedAt = isoTime(view.finishedAtMs) ?? undefined;
  return {
    id,
    create_time: isoTime(view.createdAtMs),
    update_time: finishedAt ?? isoTime(view.decision?.atMs ?? view.createdAtMs),
    gid: dialect?.gid ?? view.gid,
    trans_type: dialect?.type ?? (view.pattern === 'message' ? 'msg' : view.pattern),
    status: statusOf(view),
    query_prepared: checkBack !== undefined && 'urls' in checkBack ? given(checkBack.urls.check) : undefined,
    protocol: dialect?.protocol ?? 'http',
    finish_time: finishedAt,
    rollback_reason: given(rollbackReasonOf(view)),
    options: dialect?.options,
    custom_data: showsPayloads ? dialect?.data : undefined,
  };
}

function given(text: string | undefined): string | undefined {
  return text === '' ? undefined : text;
}

function branchRows(view: TransactionView, definition: Definition, showsPayloads: boolean): readonly object[] {
  const definitions = new Map(definition.branches.map((branch) => [branch.id, branch]));
  const rows =
    definition.dialect?.type === WORKFLOW
      ? progressOf(definition).progresses.map((step) => (showsPayloads ? step : { ...step, bin_data: undefined }))
      : view.branches.flatMap((branch) =>
          opsByPattern[branch.kind === 'tcc' ? 'tcc' : view.pattern].map((op) =>
            branchRow(branch, op, definitions.get(branch.id), showsPayloads),
          ),
        );
  const gid = definition.dialect?.gid ?? view.gid;
  return rows.map((row, index) => ({ id: index + 1, gid, create_time: isoTime(view.createdAtMs), ...row }));
}

function branchRow(branch: BranchView, op: Op, definition: BranchDefinition | undefined, showsPayloads: boolean): object {
  return {
    branch_id: branch.id,
    op: op === 'deliver' ? 'action' : op,
    url: given(branch.urls?.[op]),
    bin_data: showsPayloads ? given(Buffer.from(definition?.payload ?? '').toString('base64')) : undefined,
    status: opStatusOf([branch.forward, branch.end].find((state) => state?.op === op)),
  };
}

function opStatusOf(op: OpView | null | undefined): DtmStatus {
  if (op?.outcome === 'succeeded' || op?.outcome === 'by_hand') return 'succeed';
  return op?.outcome === 'rejected' ? 'failed' : 'prepared';
}
