/** The JSON schemas of the fields that several requests have, and the TypeScript type of a body, derived from its schema. */
import { LINE_PATTERN, VISIBLE_PATTERN } from '@assent/protocol';

/**
 * Derives the TypeScript type of a request or response body from its JSON schema. It supports only the keywords that request schemas use.
 * Fields are optional unless `required` lists them. `Implied` names the required fields of objects that have no `required` list.
 */
export type BodyOf<Schema, Implied = never> = Schema extends { readonly enum: readonly (infer Value)[] }
  ? Value
  : Schema extends { readonly anyOf: readonly (infer Each)[] }
    ? BodyOf<Each, Implied>
    : Schema extends { readonly type: infer Type }
      ? Typed<Schema, Type extends readonly (infer Each)[] ? Each : Type, Implied>
      : never;

interface Primitives {
  readonly string: string;
  readonly integer: number;
  readonly number: number;
  readonly boolean: boolean;
  readonly null: null;
}

type Typed<Schema, Type, Implied> = Type extends keyof Primitives
  ? Primitives[Type]
  : Schema extends { readonly items: infer Item }
    ? readonly BodyOf<Item, Implied>[]
    : Schema extends { readonly properties: infer Properties }
      ? Fields<Properties, Schema extends { readonly required: readonly (infer Name)[] } ? Name : Implied, Implied>
      : object;

type Fields<Properties, Required, Implied> = {
  readonly [Name in keyof Properties as Name extends Required ? Name : never]: BodyOf<Properties[Name], Implied>;
} & {
  readonly [Name in keyof Properties as Name extends Required ? never : Name]?: BodyOf<Properties[Name], Implied>;
};

/** Creates the schema of a request body, which rejects unknown fields. */
export const requestOf = <const Properties extends object, const Name extends string>(required: readonly Name[], properties: Properties) =>
  ({ type: 'object', additionalProperties: false, required, properties }) as const;

/** Same rule as `isLegalId`. */
const ID_PATTERN = '^(?!\\.{1,2}$)[A-Za-z0-9._-]{1,64}$';

export const LEGAL_ID = '1 to 64 letters, digits, ".", "_" or "-", but not "." or ".."';

/** Describes `LINE_PATTERN` in error messages and the API documentation. */
export const LINE = 'one line of text without Unicode control, bidirectional or tag characters';

/** A format that also forbids invisible characters above U+FFFF. A `pattern` that all languages understand could not express them. */
export const LINE_FORMAT = 'line';

export const idSchema = {
  type: 'string',
  pattern: ID_PATTERN,
  description: `${LEGAL_ID}.`,
} as const;

export const nameSchema = {
  type: 'string',
  minLength: 1,
  maxLength: 128,
  pattern: LINE_PATTERN,
  format: LINE_FORMAT,
  description: `Name, such as "checkout": ${LINE}.`,
} as const;

export const policySchema = {
  type: ['string', 'object'],
  pattern: ID_PATTERN,
  additionalProperties: false,
  required: ['name', 'version'],
  properties: { name: idSchema, version: { type: 'integer', minimum: 1, maximum: 1_000_000 } },
  description: 'Name of a policy, which selects its latest version, or an object with `name` and `version`.',
} as const;

export const waitSchema = {
  type: 'string',
  enum: ['decided', 'final', 'suspended'],
  description:
    'State to wait for. `decided`: the decision to commit or abort is stored. `final`: in addition, all branches have finished. ' +
    '`suspended`: the transaction is final or parked, or waits only for signals, sleeps, pending steps and suspended child sagas. ' +
    'A step whose handler is still running is not pending.',
} as const;

export type Milestone = BodyOf<typeof waitSchema>;

/** Maximum of `timeoutMs`; ASSENT_MAX_WAIT_MS can lower it. */
const MAX_WAIT_MS = 300_000;

/** Default of `timeoutMs`. */
export const DEFAULT_WAIT_MS = 5_000;

export const timeoutSchema = {
  type: 'integer',
  minimum: 0,
  maximum: MAX_WAIT_MS,
  description: `Maximum wait in milliseconds. Default: ${DEFAULT_WAIT_MS}. Limited by ASSENT_MAX_WAIT_MS.`,
} as const;

const contractSchema = {
  type: 'string',
  maxLength: 64,
  pattern: '^[A-Za-z0-9_-]+(\\.[A-Za-z0-9_-]+)+$',
  description: 'Contract in the form `participant.operation`, such as "inventory.reserve", with at most 64 characters.',
} as const;

export const urlSchema = {
  type: 'string',
  maxLength: 2_000,
  // The egress policy checks the host later, and logs the URLs that it denies.
  pattern: VISIBLE_PATTERN,
  format: LINE_FORMAT,
  description: 'HTTP or HTTPS URL with an allowed origin, without whitespace.',
} as const;

/** The fields of a branch in a start request or a registration. */
export const branchProperties = {
  id: { ...idSchema, description: `Id of the branch: ${LEGAL_ID}. Default: the contract.` },
  contract: contractSchema,
  urls: {
    type: 'object',
    additionalProperties: false,
    minProperties: 1,
    properties: {
      action: urlSchema,
      compensate: urlSchema,
      deliver: urlSchema,
      try: urlSchema,
      confirm: urlSchema,
      cancel: urlSchema,
      prepare: urlSchema,
      commit: urlSchema,
      rollback: urlSchema,
    },
    description: 'One URL per operation, instead of a contract.',
  },
  payload: { type: 'object', description: 'Body of every call to this branch. Default: `{}`.' },
  after: { type: 'array', maxItems: 200, items: idSchema, description: 'Ids of the branches that must succeed first.' },
} as const;

export type BranchFields = BodyOf<{ readonly type: 'object'; readonly properties: typeof branchProperties }>;

export const delaySchema = {
  type: 'integer',
  minimum: 1,
  maximum: 604_800_000,
  description: 'Only for the pattern `message`: delay between the commit and the delivery, in milliseconds. At most 7 days.',
} as const;
