/**
 * What requests of operators have in common, for transactions, participants and jobs: the description of an action, and the headers
 * `If-Match` and `Idempotency-Key`.
 */
import type { IncomingHttpHeaders } from 'node:http';
import { openTo } from './access/index.js';
import { flag, partialObject, requestOf, text } from './api/schemas.js';
import { ApiError } from './errors.js';

/** For the API documentation. */
export const preconditionHeaders = {
  'If-Match': {
    type: 'string',
    description:
      "ETag of the transaction. The request fails with 412 if the transaction has changed since. The coordinator's own polls and retries " +
      'count as changes only if they finish an operation or park it.',
  },
  'Idempotency-Key': {
    type: 'string',
    maxLength: 128,
    description:
      'Key chosen by the client. The coordinator stores the response for one day, and returns it to any retry with the same key and ' +
      'content. It does not store a transient error, such as `not_sealed`, so a retry after such an error runs the request again.',
  },
} as const;

/** Parses the `dryRun` query parameter. Throws `invalid_query`. */
export function readDryRun(text = 'false'): boolean {
  if (text === 'true' || text === 'false') return text === 'true';
  throw new ApiError('invalid_query', '"dryRun" must be true or false.');
}

/**
 * Parses `If-Match` and returns the version that the transaction must have, or `null` for any version. Ignores the body hash that follows
 * the version in the ETag of a GET response (`"3-..."`). Throws `bad_request`.
 */
export function readIfMatch(headers: IncomingHttpHeaders): number | null {
  const text = headers['if-match'];
  if (text === undefined || text === '*') return null;
  const match = /^(?:W\/)?"?(\d{1,9})(?:-[\w-]*)?"?$/.exec(text);
  if (match === null) throw new ApiError('bad_request', 'The if-match header must be the ETag of the transaction, such as "3".');
  return Number(match[1]);
}

/** Returns the `Idempotency-Key` header, or `null` if it is absent. Throws `bad_request`. */
export function readIdempotencyKey(headers: IncomingHttpHeaders): string | null {
  const key = headers['idempotency-key'];
  if (key === undefined) return null;
  if (typeof key === 'string' && /^[\x21-\x7e]{1,128}$/.test(key)) return key;
  throw new ApiError('bad_request', 'The idempotency-key header must have 1 to 128 visible ASCII characters and occur only once.');
}

/** Whether an action can be undone: `harmless` needs no undoing, `reversible` is undone by another action, and `final` cannot be. */
const SAFETIES = ['harmless', 'reversible', 'final'] as const;

export const safetySchema = { title: 'Safety', type: 'string', enum: SAFETIES, description: '`final` actions cannot be undone.' } as const;

/** What an operator reads before running an action. */
export interface ActionDescription {
  readonly title: string;
  /** What the action does, in a few sentences. */
  readonly consequence: string;
  /** Whether and how the action can be undone. */
  readonly undo: string;
  readonly safety: (typeof SAFETIES)[number];
}

export const doubtsSchema = {
  type: 'array',
  description: 'Only in the preview of a `rerun`: why it might repeat or overwrite an effect. `name` is the word for `accept`.',
  items: partialObject([], { name: text, detail: text }),
} as const;

const target = { type: 'object', required: ['branch'], properties: { branch: text, op: text } } as const;

/**
 * The form in which the API offers an action to operators, so that the console can show a button with its consequence, or why it is not
 * possible now. Used for actions on transactions, and for orders to participants such as pause.
 */
export const choiceSchema = (title: string, names: readonly string[]) =>
  ({
    title,
    ...partialObject(['why', 'targets', 'forceTargets', 'withChildren', 'doubts', 'general'], {
      name: { type: 'string', enum: names },
      title: text,
      legal: flag,
      why: {
        type: 'object',
        description: 'Why the action is not possible now.',
        properties: { code: text, detail: text },
      },
      targets: { type: 'array', items: target, description: 'Branches and operations that the action currently applies to.' },
      forceTargets: {
        type: 'array',
        items: target,
        description: 'Operations that are not parked, and that `resolve` accepts only with `force`.',
      },
      withChildren: { ...text, description: 'Set if the action is possible only with `children`: what it would then do.' },
      doubts: doubtsSchema,
      consequence: text,
      undo: text,
      safety: safetySchema,
      general: {
        ...partialObject([], { consequence: text, undo: text, safety: safetySchema }),
        description: 'What the action does to any transaction, for example in a job.',
      },
      roles: { type: 'array', items: text },
      approval: {
        ...flag,
        description:
          'Whether an approval rule requires a second person when your role runs this action. Rules for `abort` also apply to other actions that would abort the transaction: see `needsApproval` of a dry run.',
      },
      parameters: { type: 'object', description: 'JSON schema of the parameters in the body, besides `reason` and `dryRun`.' },
    }),
  }) as const;

/** Schema for an action without parameters. */
export const noParameters = requestOf([], {});

/** Formats an action according to `choiceSchema`. `why` is the reason why it is not currently possible, or `null` if it is possible. */
export function choiceBody(
  name: string,
  { title, consequence, undo, safety }: ActionDescription,
  why: { readonly code: string; readonly detail: string } | null,
): object {
  return { name, title, legal: why === null, ...(why !== null && { why }), consequence, undo, safety, roles: openTo.operators };
}
