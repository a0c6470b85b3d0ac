/** The record of `TestCoordinator`'s calls, and what it tells about the handlers and saga functions that have responded. */
import type { LocalCall, LocalResponse } from '@assent/embedded';
import { isPaymentSaga } from '@assent/payments/testing';
import { type Op, OUTDATED_CODE, type Refusal } from '@assent/protocol';
import type { FakeCall } from '../fake/fake-branch.js';
import type { FaultKind } from './faults.js';
import { firstIdOf } from './step-ids.js';

export const STEPS: ReadonlySet<Op> = new Set(['action', 'try', 'prepare', 'run']);
export const ROLLBACKS: ReadonlySet<Op> = new Set(['compensate', 'cancel', 'rollback', 'undo']);

/** The record of one call and its outcome. */
export interface LoggedCall {
  readonly call: FakeCall;
  readonly local: LocalCall;
  readonly handler: 'real' | 'fake';
  /** False for a rollback that does nothing, because the step or the stub has no function for it. */
  readonly hasFunction: boolean;
  readonly faults: readonly FaultKind[];
  /** How many calls were sent before this one. */
  readonly position: number;
  /** The virtual time at which the call was sent. */
  readonly atMs: number;
  /** How many requests its handler has sent to `unreliable` fakes. */
  providerRequests: number;
  /** The response that the coordinator received, and how many calls it had sent by then. */
  response?: LocalResponse;
  answeredAfter?: number;
  /** The unexpected error of an application's handler. It is set only if no fault has disturbed the call. */
  error?: Error | undefined;
}

/** A step as its saga function has requested it. */
interface RequestedStep {
  readonly compensate?: 'none';
  readonly pivot?: true;
  readonly timeoutMs?: number;
  readonly attempts?: number;
}

interface Body extends Partial<Refusal> {
  readonly detail?: string;
  readonly steps?: Readonly<Record<string, RequestedStep>>;
  readonly end?: { readonly rejected?: Refusal };
}

export function bodyOf(response: LocalResponse | undefined): Body {
  try {
    return Object(JSON.parse(response?.body || '{}')) as Body;
  } catch {
    return { message: response?.body ?? '' };
  }
}

export function isSagaChanged(response: LocalResponse | undefined): boolean {
  return response?.status === 500 && bodyOf(response).code === 'saga_changed';
}

/** Returns the text with which a strict saga function has refused the call, if it has. */
export function strictRefusalIn(response: LocalResponse | undefined): string | undefined {
  if (!isSagaChanged(response)) return undefined;
  const { detail, message } = bodyOf(response);
  const text = detail ?? message ?? '';
  return text.startsWith(`${OUTDATED_CODE} strict: `) ? text.slice(OUTDATED_CODE.length + 1) : undefined;
}

/** Returns the error that a response stands for, unless it is a success, a rejection, or a request to try again later. */
export function errorIn(response: LocalResponse): Error | undefined {
  if (response.status < 400 || [409, 425, 429, 503].includes(response.status)) return undefined;
  const { code = `the status ${response.status}`, detail, message } = bodyOf(response);
  return Object.assign(new Error(detail ?? message), { name: code, stack: '' });
}

export function rejectionOf({ call, response }: LoggedCall): Partial<Refusal> | undefined {
  if (response?.status === 409) return bodyOf(response);
  return call.op === 'next' && response?.status === 202 ? bodyOf(response).end?.rejected : undefined;
}

/** True if the call has succeeded or is pending. */
export function isAccepted({ response }: LoggedCall): boolean {
  return response !== undefined && response.status < 300;
}

export function isSameStep({ call: a }: LoggedCall, { call: b }: LoggedCall): boolean {
  return a.gid === b.gid && a.branch === b.branch;
}

/** All calls of the same operation of the same step. */
export function attemptsOf(logged: LoggedCall, log: readonly LoggedCall[]): LoggedCall[] {
  return log.filter((other) => other.call.op === logged.call.op && isSameStep(other, logged));
}

/** Returns `undefined` unless a saga function has requested the step. */
export function requestOf({ call: { gid, branch } }: LoggedCall, log: readonly LoggedCall[]): RequestedStep | undefined {
  const stepIn = (logged: LoggedCall | undefined) => bodyOf(logged?.response).steps?.[branch];
  return stepIn(log.findLast((logged) => logged.call.gid === gid && logged.call.op === 'next' && stepIn(logged) !== undefined));
}

/** True if the saga function has prepared for the failure of this call. The limits of a try do not apply to its confirm. */
export function hasOwnLimit(logged: LoggedCall, log: readonly LoggedCall[]): boolean {
  const { op } = logged.call;
  const step = ROLLBACKS.has(op) || op === 'confirm' ? undefined : requestOf(logged, log);
  return (step?.attempts ?? step?.timeoutMs) !== undefined;
}

export function nameOf({ contract, op, branch }: FakeCall): string {
  return op === 'run' || op === 'undo' ? `${contract} ${op} "${branch}"` : `${contract} ${op}`;
}

/**
 * Returns the declared handlers, and the compensations of the inline steps in `logs`, that none of these calls has run.
 * Those of the payments module are not the team's to test.
 */
export function neverRanIn(logs: readonly (readonly LoggedCall[])[], declared: readonly string[]): string[] {
  const known = new Set(declared);
  const ran = new Set<string>();
  for (const log of logs) {
    for (const logged of log.filter(({ handler, response }) => handler === 'real' && response !== undefined)) {
      const call = { ...logged.call, branch: firstIdOf(logged.call, log, logs) };
      const step = call.op === 'run' ? requestOf(logged, log) : undefined;
      if (step !== undefined && (step.compensate ?? step.pivot) === undefined) known.add(nameOf({ ...call, op: 'undo' }));
      // The barrier answers the rollback of a step that has had no effect without calling its handler.
      const tookEffect = (other: LoggedCall) => isSameStep(other, logged) && !ROLLBACKS.has(other.call.op) && isAccepted(other);
      if (!ROLLBACKS.has(call.op) || log.some(tookEffect)) ran.add(nameOf(call.op === 'deliver' ? { ...call, op: 'action' } : call));
    }
  }
  // The contracts that the scenario uses come first, because the others probably belong to other scenarios.
  const used = new Set(logs.flat().map(({ call }) => call.contract));
  const rankOf = (name: string) => (used.has(name.split(' ')[0]!) ? 0 : 1);
  const own = [...known].filter((name) => !isPaymentSaga(name.split(' ')[0]!));
  return own.filter((name) => !ran.has(name)).sort((a, b) => rankOf(a) - rankOf(b));
}
