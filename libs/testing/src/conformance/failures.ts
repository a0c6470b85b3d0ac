/** The conformance checks for calls that are interrupted, overlap with a restart, or are forged. */
import { randomBytes } from 'node:crypto';
import { beginId, header } from '@assent/protocol';
import type { SignedCall } from '../branch-caller.js';
import { always, type Check, UncheckedError } from './check.js';
import { changeBetween, isSame, shown } from './observations.js';
import { ConformanceError, inWords } from './reply.js';
import type { TestedBranch, TestedContract } from './tested-contract.js';

/** The delays after which the connection is closed, in milliseconds. For most services, they fall before, during and after the handler. */
const LEFT_AFTER_MS = [1, 10, 50, 250];

export const interruptedCalls: Check = {
  name: 'interrupted_calls',
  title: 'a call that is interrupted between its work and its answer takes effect once',
  why: 'A service can crash at any moment, and the coordinator then repeats the call. Work and barrier row must be committed together.',
  skips: always,
  async run(contract) {
    await survivesLostConnections(contract);
    if (!contract.isObserved) throw new UncheckedError('needs the option "observe"');
    await rollsBack(contract);
  },
};

/** Checks that no operation writes outside its local transaction. A dry run shows what a crash before the commit would leave behind. */
async function rollsBack(contract: TestedContract): Promise<void> {
  const { forward, rollback, holdsLocks } = contract.ops;
  const branch = contract.branch();
  // For a branch that holds locks (XA), the database performs the commit or rollback, so only the forward operation is checked.
  for (const op of holdsLocks ? [forward] : [forward, ...contract.ends]) {
    const before = await contract.observe();
    const reply = await branch.askUntilClear(`dry-run-${op}`);
    await contract.expectUnchanged(
      before,
      `"${op}" has an effect outside its local transaction, which remains after a rollback. Write only through branch.manager.`,
    );
    if (reply.kind !== 'succeeded')
      throw new UncheckedError(`"dry-run-${op}" ${inWords(reply)}, so writes outside the local transaction cannot be found`);
    if (op === forward) await branch.succeed(op);
  }
  if (rollback !== null) await branch.succeed(rollback);
}

async function survivesLostConnections(contract: TestedContract): Promise<void> {
  const expected = await changeBy(contract, null);
  for (const leftAfterMs of LEFT_AFTER_MS) {
    const change = await changeBy(contract, leftAfterMs);
    if (isSame(change, expected)) continue;
    throw new ConformanceError(
      `"${contract.ops.forward}" was called, the connection was closed after ${leftAfterMs} ms, and the call was repeated. ` +
        `That changed the observed value by ${shown(change)}, a single call by ${shown(expected)}.`,
    );
  }
}

/** Returns the change that the forward operation makes. With `leftAfterMs`, a first call is disconnected after that delay and retried. */
async function changeBy(contract: TestedContract, leftAfterMs: number | null): Promise<unknown> {
  const { forward, rollback } = contract.ops;
  const branch = contract.branch();
  const before = await contract.observe();
  if (leftAfterMs !== null) await branch.askAndLeave(forward, leftAfterMs);
  await branch.succeed(forward);
  const change = changeBetween(before, await contract.observe());
  if (rollback !== null) await branch.succeed(rollback);
  return change;
}

export const restarts: Check = {
  name: 'restarts',
  title: 'a service remembers its branches after a restart',
  why: 'The coordinator repeats a call that a restart has interrupted. A barrier in memory is empty then, and the repeat takes effect again.',
  needs: 'restart',
  skips: ({ ops }) => (ops.holdsLocks ? 'the database keeps the branches' : null),
  async run(contract) {
    const { forward, rollback } = contract.ops;
    const [done, undone, running] = [contract.branch(), contract.branch(), contract.branch()];
    if (rollback !== null) await undone.succeed(rollback);
    const start = await contract.observe();
    await done.succeed(forward);
    const once = changeBetween(start, await contract.observe());
    await interrupt(contract, running, once);
    const before = await contract.observe();
    await done.succeed(forward);
    await contract.expectUnchanged(before, `A repeated "${forward}" took effect again after a restart.`);
    if (rollback === null) return;
    const late = await undone.outcomeOf(forward);
    await contract.expectUnchanged(before, `"${forward}" took effect after "${rollback}", with a restart between them.`);
    if (late.kind === 'succeeded')
      throw new ConformanceError(`"${forward}" was accepted after "${rollback}", with a restart between them.`);
  },
};

/** Restarts the service during a call, and then retries the call. `once` is the change that a single execution must make. */
async function interrupt(contract: TestedContract, branch: TestedBranch, once: unknown): Promise<void> {
  const { forward } = contract.ops;
  const before = await contract.observe();
  const lost = branch.ask(forward);
  await contract.restart?.();
  await lost;
  await branch.succeed(forward);
  const change = changeBetween(before, await contract.observe());
  if (isSame(change, once)) return;
  throw new ConformanceError(
    `"${forward}" was interrupted by a restart and repeated. That changed the observed value by ${shown(change)}, a single call by ${shown(once)}.`,
  );
}

interface Forgery {
  readonly what: string;
  readonly ageMs: number;
  readonly change: (call: SignedCall) => SignedCall;
}

const HOUR_MS = 3_600_000;

const forgeries: readonly Forgery[] = [
  {
    what: 'the signature of another key',
    ageMs: 0,
    change: (call) => withHeader(call, header.signature, `v1,${randomBytes(32).toString('base64')}`),
  },
  { what: 'a body that was changed after signing', ageMs: 0, change: (call) => ({ ...call, body: '{"forged":true}' }) },
  {
    what: 'an id that was changed after signing',
    ageMs: 0,
    change: (call) => withHeader(call, header.id, `x${call.headers[header.id]}`),
  },
  { what: 'a start time without its signature', ageMs: 0, change: (call) => withoutHeader(call, header.begunSignature) },
  { what: 'a signature from an hour ago', ageMs: HOUR_MS, change: (call) => call },
];

export const forgedCalls: Check = {
  name: 'forged_calls',
  title: 'a call without a valid signature is answered 401',
  why: 'Otherwise everybody who reaches the service can change its data.',
  skips: always,
  async run(contract) {
    const { forward } = contract.ops;
    const before = await contract.observe();
    for (const { what, ageMs, change } of forgeries) {
      const branch = contract.branch();
      const status = await branch.statusOf(change(branch.sign(forward, undefined, new Date(Date.now() - ageMs))));
      await contract.expectUnchanged(before, `"${forward}" with ${what} took effect.`);
      if (status === 401) continue;
      throw new ConformanceError(
        `"${forward}" with ${what} was answered ${status}, not 401. Verify the signatures of the raw body and of the start time before anything else.`,
      );
    }
    const [end] = contract.ends;
    if (end !== undefined) {
      const story = `A call that was signed for "${end}" and sent to the path of "${forward}"`;
      await rejects(contract, story, (branch) => ({ ...branch.sign(end), url: branch.sign(forward).url }));
    }
    await rejects(contract, `The signed begin of a transaction, sent as "${forward}",`, (branch) => beginAsCall(branch.sign(forward)));
  },
};

/** Checks that the participant rejects a call that reuses a valid signature for a different purpose, and that the call has no effect. */
async function rejects(contract: TestedContract, story: string, misuse: (branch: TestedBranch) => SignedCall): Promise<void> {
  const before = await contract.observe();
  const branch = contract.branch();
  const status = await branch.statusOf(misuse(branch));
  await contract.expectUnchanged(before, `${story} took effect.`);
  if (status < 400 || status === 409) {
    throw new ConformanceError(
      `${story} was answered ${status}. Take the operation from the signed id, and answer 400 if the path differs.`,
    );
  }
}

function withoutHeader({ headers, ...call }: SignedCall, name: string): SignedCall {
  return { ...call, headers: Object.fromEntries(Object.entries(headers).filter(([other]) => other !== name)) };
}

/** Forges a call from the second signature that every call carries, which covers only the transaction's start time. */
function beginAsCall({ headers, ...call }: SignedCall): SignedCall {
  const { [header.id]: id = '', [header.begun]: body = '', [header.begunSignature]: signature = '' } = headers;
  return { ...call, headers: { ...headers, [header.id]: beginId(id), [header.signature]: signature }, body };
}

function withHeader(call: SignedCall, name: string, value: string): SignedCall {
  return { ...call, headers: { ...call.headers, [name]: value } };
}
