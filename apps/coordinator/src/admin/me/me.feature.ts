/** `GET /v1/me`: tells a client which principal it is and what it may do. The console disables actions that the role does not permit. */
import { Controller } from '@nestjs/common';
import { Configuration } from '../../configuration/index.js';
import { Caller, openTo, Permissions, type Principal, roles } from '../../rest/access/index.js';
import { isoTime } from '../../rest/api/responses.js';
import { type Feature, Route } from '../../rest/api/route.js';
import { text, timeOrNull } from '../../rest/api/schemas.js';

const meSchema = {
  title: 'Me',
  type: 'object',
  properties: {
    name: text,
    role: { type: 'string', enum: [...roles] },
    authentication: {
      type: 'string',
      enum: ['off', 'key', 'token'],
      description:
        '`off`: access control is off, and every caller may do everything. `key`: the caller uses an API key or a console session.',
    },
    expiresAt: { ...timeOrNull, description: 'When the key, session or token expires. `null`: never.' },
    may: { type: 'array', items: text, description: 'The operations that your role may call, by `operationId`.' },
    mode: { type: 'string', enum: ['development', 'production'] },
  },
} as const;

@Controller()
class MeController {
  constructor(
    private readonly permissions: Permissions,
    private readonly configuration: Configuration,
  ) {}

  @Route('GET /v1/me', {
    name: 'me',
    summary: 'Returns the name, the role and the permissions of the caller',
    example: 'curl -s localhost:4100/v1/me',
    access: openTo.allRoles,
    answers: [{ status: 200, meaning: 'The authenticated principal, or `local` if access control is off.', schema: meSchema }],
  })
  me(@Caller() { name, role, credential, expiresAtMs = null }: Principal): object {
    const authentication = credential === undefined ? 'off' : 'keyHash' in credential ? 'key' : 'token';
    const { mode } = this.configuration;
    return { name, role, authentication, expiresAt: isoTime(expiresAtMs), may: this.permissions.of(role), mode };
  }
}

export const me: Feature = { controllers: [MeController] };
