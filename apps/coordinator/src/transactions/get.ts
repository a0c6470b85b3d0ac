/** Returns the stored state of a transaction, at once or after a wait, and on request its history, payloads and links to other tools. */
import type { AuditRow, BranchContent, TransactionStore } from '@assent/engine';
import { type OpView, readLeniently, type TimelineAction, type TimelineCall, type TransactionView } from '@assent/protocol';
import { parseJson, traceIdOf } from '@assent/transport';
import { readMilestone, readTimeout } from '@assent/transport/api';
import { Body, Controller, Param, Query, Res } from '@nestjs/common';
import type { FastifyReply } from 'fastify';
import { Configuration, type LinkTemplate } from '../configuration/index.js';
import { Caller, Ownership, openTo, type Principal, principalOf, senderOf } from '../rest/access/index.js';
import { callsFor, viewFor } from '../rest/api/masking.js';
import { checked, type QueryText, readGid } from '../rest/api/requests.js';
import { detailSchema } from '../rest/api/response-schemas.js';
import { isoTime, sendJson, sendTransaction, transactionBody } from '../rest/api/responses.js';
import { engineErrors, Route } from '../rest/api/route.js';
import { type BodyOf, idSchema, reasonSchema, requestOf, text, timeoutSchema, waitSchema } from '../rest/api/schemas.js';
import { ApiError } from '../rest/errors.js';
import { EngineHandle, StoreHandle } from '../rest/handles.js';
import { newGid } from '../rest/ids.js';
import { answer, requesterOf, sendWaited, Waiting } from './waiting.js';

const PARTS = ['attempts', 'audit'] as const;

const getQuery = {
  include: {
    type: 'string',
    pattern: '^(attempts|audit)(,(attempts|audit))*$',
    description:
      'History to add to the response: `attempts` (failed calls), `audit` (operator actions), or both separated by a comma. The response contains the latest 1,000 entries of each.',
  },
  resultsOf: {
    type: 'string',
    description:
      'Comma-separated branch ids. Returns the results of these branches only. Use it for branches marked with `resultOnRequest`.',
  },
} as const;

const waitQuery = { until: waitSchema, timeoutMs: timeoutSchema } as const;

const payloadsSchema = requestOf(['reason'], {
  branch: {
    ...idSchema,
    description: `${idSchema.description} Use \`_initiator\` for the input and the result of a saga as code. Default: all branches.`,
  },
  reason: reasonSchema,
});

const payloadsAnswer = {
  type: 'object',
  required: ['gid', 'branch', 'payload', 'results', 'audit'],
  properties: {
    gid: text,
    branch: text,
    payload: { description: 'Payload of the branch.' },
    results: { type: 'object', description: 'Results of its operations, by name of the operation.' },
    history: {
      type: 'object',
      description:
        'Only for `_initiator`: the request body with which the saga function is called, including all recorded values and outcomes. `replaySaga` reads it.',
    },
    signals: { type: 'object', description: 'Only for `_initiator`: the payloads of all signals, by their id.' },
    audit: { ...text, description: 'Id of the audit record.' },
  },
} as const;

const allPayloadsAnswer = {
  type: 'object',
  properties: {
    gid: text,
    branches: {
      type: 'array',
      items: { type: 'object' },
      description: 'For each branch, the fields of the response for that branch, except `gid` and `audit`.',
    },
    audit: payloadsAnswer.properties.audit,
  },
} as const;

@Controller()
export class ReadController {
  constructor(
    private readonly store: StoreHandle,
    private readonly engine: EngineHandle,
    private readonly ownership: Ownership,
    private readonly waiting: Waiting,
    private readonly configuration: Configuration,
  ) {}

  @Route('GET /v1/transactions/{gid}', {
    name: 'get',
    summary: 'Returns the stored state of a transaction',
    example: `curl -s localhost:4100/v1/transactions/order-77
curl -s 'localhost:4100/v1/transactions/order-77?include=attempts,audit'`,
    access: openTo.allRoles,
    query: getQuery,
    answers: [{ status: 200, meaning: 'The transaction.', schema: detailSchema }],
    errors: ['invalid_gid', 'not_found'],
  })
  async get(
    @Param('gid') gidText: string,
    @Query() { include, resultsOf }: QueryText<keyof typeof getQuery>,
    @Res() reply: FastifyReply,
  ): Promise<void> {
    const gid = readGid(gidText);
    const parts = include === undefined ? [] : readParts(include);
    const engine = this.engine.get();
    // Callers with the role `service` may read only transactions that they began or joined.
    await this.ownership.check(senderOf(reply), gid, engine);
    const view = viewFor(principalOf(reply).role, await engine.get(gid, resultsOf?.split(',')), this.configuration.plainFields);
    if (parts.length === 0 && this.configuration.links.length === 0) {
      sendTransaction(reply, 200, view);
      return;
    }
    const history = this.store.get().store;
    const shown = transactionBody(view);
    const body = {
      ...shown,
      links: { ...externalLinks(this.configuration.links, view, this.store.clock.nowMs()), ...shown.links },
      ...(parts.includes('attempts')
        ? { attempts: callsFor(principalOf(reply).role, await attemptBodies(history, gid), this.configuration.plainFields) }
        : {}),
      ...(parts.includes('audit') ? { audit: await actionBodies(history, gid) } : {}),
    };
    sendJson(reply.header('etag', `"${view.version}"`), 200, body);
  }

  @Route('GET /v1/transactions/{gid}/wait', {
    name: 'wait',
    summary: 'Waits until a transaction is decided, final or suspended',
    example: "curl -s 'localhost:4100/v1/transactions/order-77/wait?until=final&timeoutMs=5000'",
    access: openTo.allRoles,
    query: waitQuery,
    answers: [
      answer(200, 'The transaction has reached the state requested in `until`.'),
      answer(202, 'The wait timed out. The response contains the current state of the transaction.'),
    ],
    errors: ['invalid_gid', 'not_found', 'too_many_waiters', 'handing_over'],
  })
  async wait(
    @Param('gid') gidText: string,
    @Query() requested: QueryText<keyof typeof waitQuery>,
    @Res() reply: FastifyReply,
  ): Promise<void> {
    const gid = readGid(gidText);
    const until = readMilestone(requested.until);
    const timeoutMs = this.waiting.timeoutOf(readTimeout(requested.timeoutMs));
    const engine = this.engine.get();
    await this.ownership.check(senderOf(reply), gid, engine);
    const view = await this.waiting.waitFor(gid, until, timeoutMs, requesterOf(reply));
    sendWaited(reply, viewFor(principalOf(reply).role, view, this.configuration.plainFields), until);
  }

  @Route('POST /v1/transactions/{gid}/payloads', {
    name: 'payloads',
    summary: 'Shows the payload and the results of a branch, or of all branches',
    notes:
      'Payloads and results can contain sensitive data, so every read is audited. Before the coordinator responds, it writes a record ' +
      'with the action `read-payload` and your reason to the audit log.',
    example: `curl -s localhost:4100/v1/transactions/order-77/payloads -H 'content-type: application/json' \\
  -d '{ "branch": "charge", "reason": "the customer disputes the amount" }'`,
    access: openTo.operators,
    body: payloadsSchema,
    answers: [
      {
        status: 200,
        meaning:
          "The branch's payload and results, with no value masked. Without `branch`, the array `branches` has those of every branch.",
        schema: { anyOf: [payloadsAnswer, allPayloadsAnswer] },
      },
    ],
    errors: ['invalid_gid', 'not_found', 'unknown_branch', ...engineErrors],
  })
  async show(
    @Param('gid') gidText: string,
    @Body(checked(payloadsSchema)) { branch, reason }: BodyOf<typeof payloadsSchema>,
    @Caller() { name: by }: Principal,
  ): Promise<object> {
    const gid = readGid(gidText);
    const audit = newGid();
    const engine = this.engine.get();
    if (branch !== undefined)
      return { gid, branch, ...contentBody(await engine.readPayload(gid, { id: audit, branch, by, reason })), audit };
    const contents = await engine.readAllPayloads(gid, { id: audit, by, reason });
    return { gid, branches: [...contents].map(([id, content]) => ({ branch: id, ...contentBody(content) })), audit };
  }
}

function contentBody({ payload, ops, code }: BranchContent): object {
  const recorded = code && {
    history: readLeniently(code.history),
    signals: Object.fromEntries(code.signals.map((signal) => [signal.id, readLeniently(signal.payload)])),
  };
  return { payload: readLeniently(payload), results: resultsOf(ops), ...recorded };
}

function readParts(text: string): readonly (typeof PARTS)[number][] {
  return text.split(',').map((part) => {
    const found = PARTS.find((one) => one === part);
    if (found === undefined) throw new ApiError('invalid_query', '"include" must be attempts, audit or both, separated by a comma.');
    return found;
  });
}

function resultsOf(ops: readonly (OpView | null)[]): object {
  return Object.fromEntries(ops.flatMap((op) => (op?.result === undefined ? [] : [[op.op, op.result]])));
}

type History = Pick<TransactionStore, 'readAttempts' | 'readAudit'>;

/** Lists a transaction's failed calls. Successful calls have no row, because the branch's state already shows them. */
async function attemptBodies(history: History, gid: string) {
  const rows = await history.readAttempts(gid);
  return rows.map(({ gid: _gid, startedAtMs, ...row }) => ({ at: isoTime(startedAtMs), ...row }));
}

/** All audit records of a transaction, including requests without permission. */
async function actionBodies(history: History, gid: string): Promise<readonly object[]> {
  const rows = await history.readAudit(gid);
  return rows.map(({ id, atMs, principal, action, reason, detail }) => {
    return { id, at: isoTime(atMs), principal, action, reason, detail: detailOf(detail) };
  });
}

/** The linked time range is longer than the transaction by this much at both ends, for late logs and clock differences. */
const MARGIN_MS = 60_000;
/** A `traceparent` is `version-traceid-spanid-flags`. */
const TRACE_ID_BEGINS = 3;
const TRACE_ID_ENDS = 35;

/**
 * Links to the logs, traces and dashboards of the operator, by name. `ASSENT_LINKS` has the URL templates, such as
 * `https://traces.example/{traceId}`. `nowMs`: the end of the time range if the transaction is unfinished; milliseconds since the epoch.
 */
export function externalLinks(templates: readonly LinkTemplate[], view: TransactionView, nowMs: number): Readonly<Record<string, string>> {
  const values: Readonly<Record<string, string>> = {
    gid: view.gid,
    // If the start request had no `traceparent`, calls to participants use a trace id derived from the gid.
    traceId: view.trace === undefined ? traceIdOf(view.gid) : view.trace.slice(TRACE_ID_BEGINS, TRACE_ID_ENDS),
    fromMs: String(view.createdAtMs - MARGIN_MS),
    toMs: String((view.finishedAtMs ?? nowMs) + MARGIN_MS),
  };
  const filled = (template: string) => template.replaceAll(/\{(\w+)\}/g, (_, name: string) => encodeURIComponent(values[name] ?? ''));
  return Object.fromEntries(templates.map(({ name, template }) => [name, filled(template)]));
}

/** The `action` value of audit records for requests that were denied access. */
const ACCESS_REFUSED = 'refused';

/**
 * Reads a transaction's failed calls and operator actions for the timeline, each oldest first. Requests that were denied access are
 * omitted, because even a console with an expired session sends them. Throws `StoreUnavailableError`.
 */
export async function readHistory(
  history: History,
  gid: string,
): Promise<{ readonly attempts: readonly TimelineCall[]; readonly actions: readonly TimelineAction[] }> {
  const [attempts, audit] = await Promise.all([history.readAttempts(gid), history.readAudit(gid)]);
  return {
    attempts: attempts.map(({ gid: _gid, ...call }) => call),
    actions: audit.filter(({ action }) => action !== ACCESS_REFUSED).map(actionOf),
  };
}

function actionOf({ atMs, principal, action, reason, detail }: AuditRow): TimelineAction {
  const { outcome, code, branch, op, as, policy, forced, approvedBy, signal, sleep } = detailOf(detail) as Partial<
    TimelineAction & { readonly code: string }
  >;
  const refused = typeof code === 'string' ? `refused: ${code}` : 'refused';
  const about = { branch, op, as, policy: typeof policy === 'object' ? policy : undefined, forced, approvedBy, signal, sleep };
  const given = Object.fromEntries(Object.entries(about).filter(([, value]) => value !== undefined));
  return { atMs, principal, action, reason, outcome: outcome === 'refused' ? refused : 'done', ...given };
}

/** Details are a JSON object. If they were too long for the column, they are truncated and returned as text. */
function detailOf(detail: string): object {
  const value = parseJson(detail);
  return typeof value === 'object' && value !== null ? value : { text: detail };
}
