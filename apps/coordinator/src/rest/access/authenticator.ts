/** Authenticates a request: finds the principal of its API key, JSON Web Token or console session. The access guard calls it. */
import type { IncomingHttpHeaders } from 'node:http';
import { API_KEY_PREFIX } from '../../configuration/index.js';
import { ApiError } from '../errors.js';
import type { CredentialSource, Principal } from './principal.js';
import { type Sessions, sessionsIn } from './sessions.js';

/** Longer credentials are rejected without a lookup. Entra ID lists up to 200 groups in a token, which take over 10,000 characters. */
const MAX_CREDENTIAL_LENGTH = 16_384;

export class HeaderAuthenticator {
  /** `tokens`: `null` if no token issuer is configured. */
  constructor(
    private readonly keys: CredentialSource,
    private readonly tokens: CredentialSource | null,
    private readonly sessions: Pick<Sessions, 'find'>,
  ) {}

  /**
   * Returns a promise if this node must first verify the credential, and the principal itself if it knows it already. Throws, or rejects
   * with, `ApiError` `unauthenticated` or `invalid_credentials`, or one with the status 503 if it cannot verify the credential now.
   */
  authenticate(headers: IncomingHttpHeaders): Principal | Promise<Principal> {
    // A credential in a header takes precedence over the session cookie.
    const sessions = hasCredential(headers) ? [] : sessionsIn(headers.cookie);
    if (sessions.length > 0) return required(this.sessions.find(sessions), 'The session has ended. Sign in again.');
    const credential = credentialOf(headers);
    const source = credential.startsWith(API_KEY_PREFIX) ? this.keys : this.tokens;
    const found = source === null || credential.length > MAX_CREDENTIAL_LENGTH ? null : source.find(credential);
    return required(found, 'The API key or token is unknown, revoked or expired.');
  }
}

/** Throws, or rejects with, `ApiError` `invalid_credentials` with this `detail` if there is no principal. */
function required(found: ReturnType<CredentialSource['find']>, detail: string): Principal | Promise<Principal> {
  if (found instanceof Promise) return found.then((principal) => required(principal, detail));
  if (found !== null) return found;
  throw invalidCredentials(detail);
}

export function invalidCredentials(detail: string): ApiError {
  return new ApiError('invalid_credentials', detail, { challenge: 'error="invalid_token"' });
}

/** True if a header has an API key or token. Pages of other sites cannot cause such a request, because browsers never add these. */
export function hasCredential(headers: IncomingHttpHeaders): boolean {
  return ownAuthorizationOf(headers) !== undefined || headers['x-api-key'] !== undefined;
}

/** Ignores the schemes with which a browser signs in to a proxy, and which it then adds to every request. */
function ownAuthorizationOf({ authorization }: IncomingHttpHeaders): string | undefined {
  return /^(?:basic|digest|negotiate|ntlm) /i.test(authorization ?? '') ? undefined : authorization;
}

/** Reads the API key or token from `authorization: Bearer ...` or `x-api-key`. */
export function credentialOf(headers: IncomingHttpHeaders): string {
  const authorization = ownAuthorizationOf(headers);
  const apiKey = headers['x-api-key'];
  if (authorization !== undefined && apiKey !== undefined) {
    throw new ApiError('invalid_credentials', 'Send either the authorization header or the x-api-key header, not both.', {
      challenge: 'error="invalid_request"',
    });
  }
  if (typeof apiKey === 'string' && apiKey !== '') return apiKey;
  const bearer = authorization === undefined ? null : /^bearer +([^\s]+)$/i.exec(authorization);
  if (bearer?.[1] !== undefined) return bearer[1];
  throw new ApiError('unauthenticated', 'The request has neither an API key nor a token.', { challenge: '' });
}
