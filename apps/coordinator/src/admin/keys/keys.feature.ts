/** `/v1/keys`: admins create, list and revoke API keys. Also provides `AccessControl`, `ApiKeys` and `Ownership` to the other features. */
import type { IncomingHttpHeaders } from 'node:http';
import { Body, Controller, Headers, Param, Query } from '@nestjs/common';
import { Configuration } from '../../configuration/index.js';
import { AccessControl, ApiKeys, Caller, type ListedKey, Ownership, openTo, type Principal, roles } from '../../rest/access/index.js';
import { checked, idInPath, momentOf, pageBody, type QueryText, readLimit, readPosition, reasonOnly } from '../../rest/api/requests.js';
import { isoTime } from '../../rest/api/responses.js';
import { type Feature, Route } from '../../rest/api/route.js';
import {
  type BodyOf,
  idSchema,
  LEGAL_ID,
  momentSchema,
  pageOf,
  pageQuery,
  partialObject,
  type ReasonBody,
  reasonOnlySchema,
  reasonSchema,
  requestOf,
  text,
  textOrNull,
  time,
  timeOrNull,
} from '../../rest/api/schemas.js';
import { ApiError } from '../../rest/errors.js';
import { Log, StoreHandle, WallClock } from '../../rest/handles.js';
import { changeOnce, onceErrors, onceHeaders } from '../../rest/setting-changes.js';
import { KeyAdministration, keyNotFound, principalConflict } from './key-administration.js';

/** Maximum page size. */
const MAX_LISTED = 200;

const makeKeySchema = requestOf(['principal', 'role'], {
  principal: {
    ...idSchema,
    description: `Owner of the key: ${LEGAL_ID}. All keys of a principal have the same role. \`local\`, \`assent\`, \`command-line\` and \`unknown\` are reserved.`,
  },
  role: { type: 'string', enum: [...roles], description: 'Role of the principal.' },
  expiresAt: { ...momentSchema, description: 'Expiry time in the future, such as 2030-11-22T08:00:00Z. Default: the key does not expire.' },
  reason: reasonSchema,
});

const keyFields = {
  id: text,
  principal: text,
  role: { type: 'string', enum: [...roles] },
  createdBy: text,
  createdAt: time,
  expiresAt: timeOrNull,
  revokedBy: textOrNull,
  revokedAt: timeOrNull,
} as const;

const keySchema = { title: 'ApiKey', type: 'object', properties: keyFields } as const;

const madeKeySchema = {
  title: 'NewApiKey',
  ...partialObject(['key'], {
    ...keyFields,
    key: { type: 'string', description: 'The secret key, returned only once. A retry does not get it.' },
  }),
} as const;

const keysQuery = pageQuery(MAX_LISTED);

@Controller()
class KeysController {
  constructor(
    private readonly keys: KeyAdministration,
    private readonly store: StoreHandle,
  ) {}

  @Route('POST /v1/keys', {
    name: 'makeKey',
    summary: 'Creates an API key',
    example: `curl -s localhost:4100/v1/keys -H 'content-type: application/json' -d '{ "principal": "grafana", "role": "viewer" }'`,
    notes:
      'A retry with the same `Idempotency-Key` returns the existing API key without its secret, which is never stored. If you have not ' +
      'received the secret, revoke that API key and create another.',
    access: openTo.admins,
    body: makeKeySchema,
    headers: onceHeaders,
    answers: [
      {
        status: 201,
        meaning: 'The API key is created. Its secret, `key`, is returned only once. Other nodes accept it within two seconds.',
        schema: madeKeySchema,
      },
    ],
    errors: [principalConflict, ...onceErrors],
  })
  make(
    @Body(checked(makeKeySchema)) body: BodyOf<typeof makeKeySchema>,
    @Caller() by: Principal,
    @Headers() headers: IncomingHttpHeaders,
  ): Promise<object> {
    const { principal, role, expiresAt, reason } = body;
    const change = async (auditId: string): Promise<object> => {
      const made = await this.keys.make({ principal, role, expiresAtMs: readExpiry(expiresAt), createdBy: by.name }, { reason, auditId });
      return { ...keyBody(made), key: made.key };
    };
    const repeat = async ({ key: id }: { readonly key: string }) => keyBody(await this.keys.get(id));
    return changeOnce(this.store, { by, headers, content: { makeKey: body }, change, repeat });
  }

  @Route('GET /v1/keys', {
    name: 'listKeys',
    summary: 'Lists API keys, including revoked ones, without their secrets',
    example: 'curl -s localhost:4100/v1/keys',
    access: openTo.admins,
    query: keysQuery,
    answers: [
      { status: 200, meaning: 'A page of keys, oldest first. Keys in ASSENT_API_KEYS are not included.', schema: pageOf(keySchema) },
    ],
  })
  async list(@Query() { after, limit }: QueryText<keyof typeof keysQuery>): Promise<object> {
    const position = readPosition('after', after);
    return pageBody(readLimit(limit, MAX_LISTED), (count) => this.keys.list(position, count), keyBody);
  }

  @Route('POST /v1/keys/{key}/revoke', {
    name: 'revokeKey',
    summary: 'Revokes an API key',
    example: `curl -s localhost:4100/v1/keys/0199c2a0-7c1e-7a0b-9c55-0242ac120009/revoke -H 'content-type: application/json' -d '{ "reason": "leaked in a screenshot" }'`,
    access: openTo.admins,
    body: reasonOnlySchema,
    answers: [
      { status: 200, meaning: 'The API key is revoked, or already was. Other nodes reject it within two seconds.', schema: keySchema },
    ],
    errors: [keyNotFound],
  })
  async revoke(@Param('key', idInPath) id: string, @Body(reasonOnly) { reason }: ReasonBody, @Caller() by: Principal): Promise<object> {
    return keyBody(await this.keys.revoke(id, by.name, reason));
  }
}

/** Parses an expiry time. The schema has checked the format (RFC 3339), but not that the date exists. */
function readExpiry(text: string | undefined): number | null {
  if (text === undefined) return null;
  const atMs = momentOf(text);
  if (Number.isNaN(atMs)) throw new ApiError('invalid_request', '"/expiresAt" is not a valid time.', { pointer: '/expiresAt' });
  return atMs;
}

/** A key without its secret and hash. */
function keyBody({ id, principal, role, createdBy, createdAtMs, expiresAtMs, revokedBy, revokedAtMs }: ListedKey): object {
  return {
    id,
    principal,
    role,
    createdBy,
    createdAt: isoTime(createdAtMs),
    expiresAt: isoTime(expiresAtMs),
    revokedBy,
    revokedAt: isoTime(revokedAtMs),
  };
}

export const keys: Feature = {
  controllers: [KeysController],
  providers: [
    AccessControl,
    KeyAdministration,
    {
      provide: ApiKeys,
      inject: [Configuration, WallClock, Log],
      useFactory: ({ access }: Configuration, clock: WallClock, log: Log) => new ApiKeys(access?.keys ?? [], clock, log),
    },
    { provide: Ownership, inject: [AccessControl], useFactory: ({ ownership }: AccessControl) => ownership },
  ],
};
