/**
 * The configured participants with their addresses and keys, the validation of that configuration at startup, and the limits on calls to
 * participants.
 */
import type { BranchCall } from '@assent/engine';
import { checkOptions, isLegalId, MAX_CONTINUATION_BYTES, MAX_TIMER_MS, wholeNumberFrom, withDefaults } from '@assent/protocol';
import { readOrigin, urlSyntaxProblem } from './egress.js';
import { participantKeyProblem } from './signing.js';

/** The highest allowed concurrency limit. Each concurrent HTTP call needs its own connection, and more would exhaust the local ports. */
const MAX_CONCURRENCY = 10_000;

export interface Participant {
  /** The part of a contract before its first `.`: `inventory` for `inventory.reserve`. */
  readonly name: string;
  /** Calls go to `{baseUrl}/assent/{contract}/{op}`. */
  readonly baseUrl: string;
  /** The key (`whsec_...`) that the coordinator shares with the participant. It signs calls and, over NATS, also responses. */
  readonly key: string;
  /** Limit of concurrent calls. Default: the transport's. */
  readonly concurrency?: number;
}

/** A participant that is called over NATS; its subjects follow from its contracts. */
export type NatsParticipant = Omit<Participant, 'baseUrl'>;

/** A server that branches may name by URL instead of a contract, and the key that signs calls to it. */
export interface AllowedOrigin {
  readonly origin: string;
  readonly key: string;
  readonly concurrency?: number;
}

/** Returns all errors in a participant's configuration, each prefixed with its name. No message contains the key. */
export function participantProblems(participant: Participant): readonly string[] {
  const form = urlSyntaxProblem(participant.baseUrl) ?? (participant.baseUrl.includes('?') ? 'It has a query.' : null);
  if (form === null) return natsParticipantProblems(participant);
  return [
    `participant ${participant.name}: The base URL "${participant.baseUrl}" is invalid. ${form}`,
    ...natsParticipantProblems(participant),
  ];
}

/** Returns all errors in the configuration of a participant that has no base URL. */
export function natsParticipantProblems(participant: NatsParticipant): readonly string[] {
  const isName = isLegalId(participant.name) && !participant.name.includes('.');
  const problems = [
    ...(isName ? [] : ['A name must have 1 to 64 letters, digits, "_" or "-", and no dot.']),
    ...accessProblems(participant),
  ];
  return problems.map((problem) => `participant ${participant.name}: ${problem}`);
}

/** Returns all errors in the configuration of an allowed origin. */
export function allowedOriginProblems(allowed: AllowedOrigin): readonly string[] {
  const problems = accessProblems(allowed).map((problem) => `origin ${allowed.origin}: ${problem}`);
  try {
    readOrigin(allowed.origin);
  } catch (error) {
    problems.push(String(error));
  }
  return problems;
}

/** Validates the key and the concurrency limit, which both participants and allowed origins have. */
function accessProblems(to: { readonly key: string; readonly concurrency?: number }): readonly string[] {
  const key = participantKeyProblem(to.key);
  const { concurrency } = to;
  const isUsable = concurrency === undefined || (Number.isInteger(concurrency) && concurrency >= 1 && concurrency <= MAX_CONCURRENCY);
  return [...(key === null ? [] : [key]), ...(isUsable ? [] : [`The concurrency must be a whole number from 1 to ${MAX_CONCURRENCY}.`])];
}

/** The limits that all transports apply to calls and responses, so that no participant can exhaust the coordinator's memory or time. */
export interface TransportLimits {
  /** The concurrency limit for a participant that has no limit of its own. */
  readonly concurrency: number;
  /** The maximum number of calls that may be queued for one participant. */
  readonly maxQueued: number;
  /** The maximum size of a response, in bytes. A response in which a saga function requests steps may always have up to 1 MiB. */
  readonly maxBodyBytes: number;
  /** The lower bound for a participant's `Retry-After`, in milliseconds. Without it, `0` would cause a busy loop. */
  readonly minRetryAfterMs: number;
  /** The upper bound for a participant's `Retry-After`, in milliseconds. Without it, a participant could delay a transaction for days. */
  readonly maxRetryAfterMs: number;
}

/** The transport limits that apply to a response. */
export type AnswerLimits = Pick<TransportLimits, 'maxBodyBytes' | 'minRetryAfterMs' | 'maxRetryAfterMs'>;

/** In measurements, 64 connections kept a participant on two cores busy. 5 minutes is the longest retry interval of a built-in policy. */
export const defaultTransportLimits: TransportLimits = {
  concurrency: 64,
  maxQueued: 100_000,
  maxBodyBytes: 65_536,
  minRetryAfterMs: 100,
  maxRetryAfterMs: 300_000,
};

const MAX_NAMED_BYTES = 1_048_576;

/** Returns the maximum size of a response to this call, in bytes. */
export function maxAnswerBytes(
  { op, invitation }: Pick<BranchCall, 'op' | 'invitation'>,
  { maxBodyBytes }: Pick<TransportLimits, 'maxBodyBytes'>,
): number {
  if (invitation !== undefined) return Math.max(MAX_CONTINUATION_BYTES, maxBodyBytes);
  return op === 'next' ? Math.max(MAX_NAMED_BYTES, maxBodyBytes) : maxBodyBytes;
}

/** Validates the limits and fills in their defaults. Throws `OptionError` for an invalid limit. */
export function transportLimits(limits: Partial<TransportLimits> = {}): TransportLimits {
  const wait = wholeNumberFrom(1, MAX_TIMER_MS);
  checkOptions('limits of a transport', limits, {
    concurrency: wholeNumberFrom(1, 10_000),
    maxQueued: wholeNumberFrom(0, 10_000_000),
    maxBodyBytes: wholeNumberFrom(1, 268_435_456),
    minRetryAfterMs: wait,
    maxRetryAfterMs: wait,
  });
  return withDefaults(defaultTransportLimits, limits);
}
