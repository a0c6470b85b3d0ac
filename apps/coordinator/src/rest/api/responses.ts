/** Sends transactions and other JSON, and masks results for callers who may not read them. */
import { type BeginExtra, type BranchView, type OpView, type Refusal, type TransactionView } from '@assent/protocol';
import { transactionBody, writeBody } from '@assent/transport/api';
import type { FastifyReply } from 'fastify';
import type { Role } from '../access/index.js';

export { apiErrorOf, isoTime, transactionBody, writeBody } from '@assent/transport/api';

const JSON_TYPE = 'application/json; charset=utf-8';

/** Sends a transaction, with its version as the ETag. `extra` has the fields that only the response to a start request includes. */
export function sendTransaction(reply: FastifyReply, status: number, view: TransactionView, extra: BeginExtra = {}): void {
  sendJson(reply.header('etag', `"${view.version}"`), status, transactionBody(view, extra));
}

/** Sends a JSON response for a hot route. The body is passed to Fastify as a string, which saves the time of selecting a serializer. */
export function sendJson(reply: FastifyReply, status: number, body: object): void {
  reply.code(status).header('content-type', JSON_TYPE).send(writeBody(body));
}

/** The fields in `ASSENT_PLAIN_FIELDS`, whose values are not masked. */
type PlainFields = ReadonlySet<string>;

/** Masks the results in a transaction for viewers. Services get them unmasked, because they can only read their own transactions. */
export function viewFor(role: Role, view: TransactionView, plain: PlainFields): TransactionView {
  if (role !== 'viewer') return view;
  const { branches, checkBack, code } = view;
  const masked = {
    ...view,
    branches: branches.map(
      (branch): BranchView => ({ ...branch, forward: maskedOp(branch.forward, plain), end: maskedOp(branch.end, plain) }),
    ),
    ...(code === undefined ? {} : { code: maskedCode(code, plain), progress: maskedValue(view.progress, plain) }),
  };
  return checkBack === undefined ? masked : { ...masked, checkBack: { ...checkBack, call: maskedOp(checkBack.call, plain) } };
}

/** The members of a transaction's JSON that hold the data of users. */
const DATA_MEMBERS: ReadonlySet<string> = new Set(['result', 'value', 'payload', 'progress']);

/** Like `viewFor`, for the JSON text of a response that has the body of a transaction as its member `transaction`. */
export function withMaskedTransaction(text: string, plain: PlainFields): object {
  const { transaction, ...rest } = JSON.parse(text) as { readonly transaction?: unknown };
  return { ...rest, transaction: withMaskedData(transaction, plain) };
}

function withMaskedData(value: unknown, plain: PlainFields): unknown {
  if (typeof value !== 'object' || value === null) return value;
  if (Array.isArray(value)) return value.map((item) => withMaskedData(item, plain));
  return Object.fromEntries(
    Object.entries(withMaskedError(value, plain)).map(([name, inner]) => [
      name,
      DATA_MEMBERS.has(name) ? masked(inner, plain) : withMaskedData(inner, plain),
    ]),
  );
}

function maskedCode(code: NonNullable<TransactionView['code']>, plain: PlainFields): TransactionView['code'] {
  return {
    ...code,
    call: maskedOp(code.call, plain),
    notes: code.notes?.map((note) => ({ ...note, value: maskedValue(note.value, plain) })),
    signals: code.signals?.map((signal) => ({ ...signal, payload: maskedValue(signal.payload, plain) })),
  };
}

function maskedOp(op: OpView | null, plain: PlainFields): OpView | null {
  if (op?.problem !== undefined) return { ...op, problem: withMaskedError(op.problem, plain) };
  return op?.result === undefined ? op : { ...op, result: maskedValue(op.result, plain) };
}

/** Masks the errors of handlers in failed calls for viewers. */
export function callsFor<Call extends Pick<Refusal, 'error'>>(role: Role, calls: readonly Call[], plain: PlainFields): readonly Call[] {
  return role === 'viewer' ? calls.map((call) => withMaskedError(call, plain)) : calls;
}

/** Only the plain field `thrown` unmasks an error. `name` and `message` do not, because they are common fields of payloads. */
function withMaskedError<Failed extends Pick<Refusal, 'error'>>(failed: Failed, plain: PlainFields): Failed {
  if (failed.error?.thrown === undefined || plain.has('thrown')) return failed;
  return { ...failed, error: { ...failed.error, thrown: { name: '***', message: '***' } } };
}

/** Masks a value. Serializes it first, because it may be a wrapper around its exact JSON text (`ExactJson`). */
function maskedValue(value: unknown, plain: PlainFields): unknown {
  return value === undefined ? undefined : maskedJson(JSON.stringify(value), plain);
}

/** The parsed text with `***` in place of all values but those of plain fields. The names of fields stay visible. */
export function maskedJson(text: string, plain: PlainFields): unknown {
  return masked(JSON.parse(text), plain);
}

/** Masks a value recursively. `isPlain` is true if the value belongs to a plain (unmasked) field or is nested in one. */
function masked(value: unknown, plain: PlainFields, isPlain = false): unknown {
  if (value === null) return null;
  if (Array.isArray(value)) return value.map((item) => masked(item, plain, isPlain));
  if (typeof value !== 'object') return isPlain && isExact(value) ? value : '***';
  return Object.fromEntries(Object.entries(value).map(([name, inner]) => [name, masked(inner, plain, isPlain || plain.has(name))]));
}

/** False for an integer that `JSON.parse` may have rounded. It is masked, because a wrong number would mislead. */
function isExact(value: unknown): boolean {
  return !Number.isInteger(value) || Number.isSafeInteger(value);
}
