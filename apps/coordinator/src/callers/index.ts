/**
 * Who may call the API, as the configuration names them: roles, the form of API keys, the rules for tokens, and reserved names.
 * This file imports no library, so that `assent keys make` starts quickly.
 */
import { hash, randomBytes } from 'node:crypto';

/** `service` begins and drives its own transactions; the other roles read, control or administer all of them. */
export const roles = ['service', 'viewer', 'operator', 'admin'] as const;

export type Role = (typeof roles)[number];

/** The prefix of every API key. No token starts with it, so the two can be told apart. */
export const API_KEY_PREFIX = 'assent_';

/** A key that is not revoked, from the configuration or the table. */
export interface ValidKey {
  readonly hash: string;
  readonly principal: string;
  readonly role: Role;
  /** `null` if the key does not expire. */
  readonly expiresAtMs: number | null;
}

export interface TokenRules {
  readonly issuer: string;
  readonly audience: string;
  /** The only accepted algorithm, such as `RS256`. */
  readonly algorithm: string;
  /** Name of the claim that holds the role of the caller. */
  readonly roleClaim: string;
  /** The role that each value of that claim grants. Without it, the claim must be the name of a role. */
  readonly roleMapping?: ReadonlyMap<string, Role> | undefined;
  /** The JWKS URL of the issuer, or its public key in PEM. */
  readonly keys: { readonly jwksUrl: string } | { readonly publicKey: string };
}

const KEY_BYTES = 32;

export function makeApiKey(): string {
  return API_KEY_PREFIX + randomBytes(KEY_BYTES).toString('base64url');
}

/** Returns the SHA-256 hash of an API key as 64 hex digits. */
export function hashOfKey(key: string): string {
  return hash('sha256', key, 'hex');
}

/** Checks the form of a configured key. Returns the problem, without the key itself, or `null`. */
export function apiKeyProblem(key: string): string | null {
  if (/^assent_[A-Za-z0-9_-]{43,128}$/.test(key)) return null;
  return `An API key is ${API_KEY_PREFIX} followed by at least 43 characters of base64url. Run "assent keys make" to create one.`;
}

/** The audit log name of every caller when access control is off. */
export const LOCAL_CALLER = 'local';
/** The audit log name for what the coordinator does on its own, such as expiring an approval request. */
export const COORDINATOR = 'assent';
/** The audit log name for CLI commands that change the database directly instead of calling the API. */
export const COMMAND_LINE = 'command-line';
/** The audit log name for callers without a valid credential. */
export const UNKNOWN_CALLER = 'unknown';

/** New keys and tokens cannot use these names, because they could then forge audit records. */
const reserved: ReadonlySet<string> = new Set([LOCAL_CALLER, COORDINATOR, COMMAND_LINE, UNKNOWN_CALLER].map(normalized));

/** True for a reserved name or a lookalike, such as `Command_Line` and `UNKNOWN.`. */
export function isReservedName(name: string): boolean {
  return reserved.has(normalized(name));
}

function normalized(name: string): string {
  return name.toLowerCase().replace(/[^a-z0-9]/g, '');
}
