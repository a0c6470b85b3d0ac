/** Masks the data of users in transactions, calls and payloads for callers who may not read it. */
import type { Refusal, TransactionView } from '@assent/protocol';
import type { Role } from '../access/index.js';

/** The fields in `ASSENT_PLAIN_FIELDS`, whose values are not masked. */
type PlainFields = ReadonlySet<string>;

/** Masks the results in a transaction for viewers. Services get them unmasked, because they can only read their own transactions. */
export function viewFor(role: Role, view: TransactionView, plain: PlainFields): TransactionView {
  return role === 'viewer' ? (withMaskedData(view, plain) as TransactionView) : view;
}

/** The members of a transaction that hold the data of users. */
const DATA_MEMBERS: ReadonlySet<string> = new Set(['result', 'value', 'payload', 'progress', 'details']);

/** Like `viewFor`, for the JSON text of a response that has the body of a transaction as its member `transaction`. */
export function withMaskedTransaction(text: string, plain: PlainFields): object {
  const { transaction, ...rest } = JSON.parse(text) as { readonly transaction?: unknown };
  return { ...rest, transaction: withMaskedData(transaction, plain) };
}

/** Finds the data by the names of its members, which are the same in a transaction's view and in its JSON. */
function withMaskedData(value: unknown, plain: PlainFields): unknown {
  if (typeof value !== 'object' || value === null) return value;
  if (Array.isArray(value)) return value.map((item) => withMaskedData(item, plain));
  return Object.fromEntries(
    Object.entries(withMaskedError(value, plain)).map(([name, inner]) => [
      name,
      DATA_MEMBERS.has(name) ? maskedValue(inner, plain) : withMaskedData(inner, plain),
    ]),
  );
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
