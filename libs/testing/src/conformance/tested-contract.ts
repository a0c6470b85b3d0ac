/** The contract under test. `findOps` discovers which operations it serves, and `TestedBranch` calls them as the coordinator would. */
import { randomUUID } from 'node:crypto';
import { setTimeout as delay } from 'node:timers/promises';
import { patterns } from '@assent/protocol';
import type { BranchCaller, SignedCall } from '../branch-caller.js';
import { isSame, mayBeVersion, shown } from './observations.js';
import { ConformanceError, inWords, noReply, type Refused, type Reply, readReply, type Succeeded } from './reply.js';

export interface ContractOptions {
  /** The `BranchCaller` that calls the participant. Pass a function if the service starts only after the tests have been declared. */
  readonly caller: Caller | (() => Caller);
  readonly contract: string;
  /**
   * A valid payload for the contract. The checks use it for about twenty branches and commit up to five of them, so the service must have
   * enough test data, such as stock, for that many calls. Pass a function if each branch needs its own payload.
   */
  readonly payload: object | (() => object);
  /** A payload that the service rejects for a business reason. Without it, rejections are not checked. */
  readonly refused?: object | undefined;
  /**
   * Returns the data that a branch changes, such as the stock, as a number or an object of numbers. Leave out versions and timestamps.
   * Without this option the checks see only the responses, so they cannot detect an effect that was applied twice.
   */
  readonly observe?: (() => unknown) | undefined;
  /** Kills and restarts the service, and resolves when it accepts calls again. Without it, restarts are not checked. */
  readonly restart?: (() => Promise<void>) | undefined;
  /** Declares that the step needs no compensation, like the `@SagaStep` option with the same name. */
  readonly compensate?: 'none' | undefined;
}

/**
 * One contract of a running participant, on which `runChecks` performs the conformance checks.
 *
 * @example
 * ```ts
 * const contract = await TestedContract.open({ caller, contract: 'hotel.room', payload: { rooms: 1 } });
 * ```
 */
export class TestedContract {
  private readonly branches: TestedBranch[] = [];

  private constructor(
    private readonly options: ContractOptions,
    readonly ops: Ops,
  ) {}

  /**
   * Discovers which operations the contract supports. Throws `ConformanceError` if the service does not serve the contract, or if it
   * rejects the payload.
   */
  static async open(options: ContractOptions): Promise<TestedContract> {
    const ops = await findOps(() => newBranch(options));
    return new TestedContract(options, options.compensate === 'none' ? { ...ops, rollback: null } : ops);
  }

  /** The operations that can finish a branch of this contract: the commit operation, the rollback operation, or both. */
  get ends(): readonly string[] {
    return [this.ops.commit, this.ops.rollback].filter((op) => op !== null);
  }

  get refused(): object | undefined {
    return this.options.refused;
  }

  get restart(): (() => Promise<void>) | undefined {
    return this.options.restart;
  }

  get isObserved(): boolean {
    return this.options.observe !== undefined;
  }

  /** Creates a branch of a new transaction, which `release` later rolls back. */
  branch(): TestedBranch {
    const branch = newBranch(this.options);
    this.branches.push(branch);
    return branch;
  }

  /** Returns true if `reply` is the response that the service gives to an operation that it does not support. */
  async meansUnserved(reply: Reply): Promise<boolean> {
    return isUnserved(reply, await newBranch(this.options).ask(INVENTED_OP));
  }

  /** Returns a copy of the value that the `observe` option returns. */
  async observe(): Promise<unknown> {
    return structuredClone(await this.options.observe?.());
  }

  /** Throws `ConformanceError` with the message `fault` if the observed value differs from `before`. */
  async expectUnchanged(before: unknown, fault: string): Promise<void> {
    const after = await this.observe();
    if (isSame(before, after)) return;
    const advice = mayBeVersion(before, after) ? ' Observe only quantities: a version or a time also changes when work is undone.' : '';
    throw new ConformanceError(`${fault} The observed value was ${shown(before)} before, ${shown(after)} after.${advice}`);
  }

  /** Rolls back the branches that a check has left behind. If a branch was already committed, the participant rejects its rollback. */
  async release(): Promise<void> {
    const { rollback } = this.ops;
    const left = this.branches.splice(0);
    if (rollback !== null) for (const branch of left) await branch.ask(rollback);
  }
}

function newBranch({ caller, contract, payload }: ContractOptions): TestedBranch {
  return new TestedBranch(
    typeof caller === 'function' ? caller : () => caller,
    contract,
    typeof payload === 'function' ? (payload as () => object)() : payload,
  );
}

/** Sends the calls of the checks. */
type Caller = Pick<BranchCaller, 'sign' | 'send'>;

/** The maximum number of attempts until an operation's outcome must be known: about 13 seconds if pending, or one second of errors. */
const MAX_PENDING = 10;
const MAX_ERRORS = 5;
/** The initial retry delay, in milliseconds. It doubles after every attempt. */
const FIRST_PAUSE_MS = 25;

const EXPECTED = 'Answer 200 or 204 for success, and 409 with a JSON body with "code" for a refusal.';

/** The library's rejection codes that indicate a bug in a handler rather than a business decision. */
const handlerFaults: ReadonlySet<string> = new Set(['handler_invalid', 'result_invalid']);

/** One branch of a new transaction, called as the coordinator would call it: a call is retried until its outcome is known. */
export class TestedBranch {
  readonly gid = `conformance-${randomUUID()}`;
  private readonly attempts = new Map<string, number>();

  constructor(
    /** Returns the caller. It is invoked for each call, because a restarted service may have a different address. */
    private readonly caller: () => Caller,
    private readonly contract: string,
    private readonly payload: object,
  ) {}

  /** Signs the next attempt of an operation. `at` is the timestamp of the signature. */
  sign(op: string, payload = this.payload, at = new Date()): SignedCall {
    const attempt = (this.attempts.get(op) ?? 0) + 1;
    this.attempts.set(op, attempt);
    return this.caller().sign({ gid: this.gid, branch: 'b', contract: this.contract, op, attempt, payload }, at);
  }

  /** Sends one call. */
  async ask(op: string, payload = this.payload): Promise<Reply> {
    try {
      return readReply(await this.caller().send(this.sign(op, payload)));
    } catch (error) {
      return noReply(error);
    }
  }

  /** Sends a signed call unchanged, and returns the response status. */
  async statusOf(call: SignedCall): Promise<number> {
    try {
      return (await this.caller().send(call)).status;
    } catch (error) {
      throw new ConformanceError(`The service ${noReply(error).what}.`);
    }
  }

  /** Sends one call and closes the connection after `afterMs`, so that its response is lost. */
  async askAndLeave(op: string, afterMs: number): Promise<void> {
    await this.caller()
      .send(this.sign(op), AbortSignal.timeout(afterMs))
      .catch(() => undefined);
  }

  /** Sends a call, and retries it for as long as a retry could get a different response. */
  async askUntilClear(op: string, payload = this.payload): Promise<Reply> {
    for (let calls = 1; ; calls += 1) {
      const reply = await this.ask(op, payload);
      const isLast = calls === (reply.kind === 'pending' ? MAX_PENDING : MAX_ERRORS);
      const mayChange = reply.kind === 'pending' || (reply.kind === 'unclear' && reply.mayPass);
      if (isLast || !mayChange) return reply;
      await delay(FIRST_PAUSE_MS * 2 ** calls);
    }
  }

  /** Returns an operation's outcome. Throws `ConformanceError` if it stays unknown, or if the handler broke one of the library's rules. */
  async outcomeOf(op: string, payload = this.payload): Promise<Succeeded | Refused> {
    const reply = await this.askUntilClear(op, payload);
    if (reply.kind === 'refused' && handlerFaults.has(reply.code)) {
      throw new ConformanceError(`The handler of "${op}" broke a rule (${reply.code}): ${reply.message}`);
    }
    if (reply.kind === 'succeeded' || reply.kind === 'refused') return reply;
    throw new ConformanceError(`"${op}" ${inWords(reply)}. The coordinator would repeat the call. ${EXPECTED}`);
  }

  /** Like `outcomeOf`, but also throws if the operation is rejected. */
  async succeed(op: string): Promise<Succeeded> {
    const outcome = await this.outcomeOf(op);
    if (outcome.kind === 'succeeded') return outcome;
    throw new ConformanceError(`"${op}" was refused with ${outcome.code}: ${outcome.message}`);
  }
}

/** The ops that a participant serves for a contract. */
interface Ops {
  readonly forward: string;
  /** The commit operation, or `null` if the forward operation needs none. */
  readonly commit: string | null;
  /** The rollback operation, or `null` if the forward operation cannot be undone. */
  readonly rollback: string | null;
  /** True if a branch holds row locks from its forward operation until it finishes, which blocks other branches with the same payload. */
  readonly holdsLocks: boolean;
}

const candidates = [patterns.tcc, patterns.saga, patterns.xa];
/** An operation name that no participant serves. */
const INVENTED_OP = 'no-such-op';
const NOT_SERVED: readonly (number | null)[] = [404, 405, 501];
/** The code with which the library rejects the compensation of a pivot. */
const PIVOT = 'pivot_not_undone';

/** Discovers the operations by calling each forward operation with a valid payload and rolling it back. Throws `ConformanceError`. */
async function findOps(newBranch: () => TestedBranch): Promise<Ops> {
  const invented = await askInvented(newBranch());
  const unserved = new Map<string, string>();
  for (const { forwardOp, commitOp, rollbackOp, holdsLocks } of candidates) {
    if (forwardOp === null || rollbackOp === null) continue;
    const branch = newBranch();
    const reply = await branch.askUntilClear(forwardOp);
    if (isUnserved(reply, invented)) {
      unserved.set(forwardOp, inWords(reply));
      continue;
    }
    const outcome = await branch.outcomeOf(forwardOp);
    if (outcome.kind === 'refused') {
      const reason = `${outcome.code}: ${outcome.message}`;
      throw new ConformanceError(`"${forwardOp}" refuses the payload (${reason}). Pass a payload that the service accepts.`);
    }
    const undone = await branch.askUntilClear(rollbackOp);
    const canUndo = !isUnserved(undone, invented) && !(undone.kind === 'refused' && undone.code === PIVOT);
    // Only steps of a saga may lack a rollback.
    if (!canUndo && commitOp !== null)
      throw new ConformanceError(`"${rollbackOp}" ${inWords(undone)}. A branch that serves "${forwardOp}" must serve it.`);
    return { forward: forwardOp, commit: commitOp, rollback: canUndo ? rollbackOp : null, holdsLocks };
  }
  throw notServed(newBranch(), unserved);
}

/** Builds the error for a contract that the service does not serve. `answers` describes the response to each operation that was tried. */
function notServed(branch: TestedBranch, answers: ReadonlyMap<string, string>): ConformanceError {
  const { origin, pathname } = new URL(branch.sign('').url);
  const [first = ''] = answers.values();
  const isSame = [...answers.values()].every((answer) => answer === first);
  const shown = isSame
    ? `it ${first} to ${[...answers.keys()].join(', ')}`
    : [...answers].map(([op, answer]) => `${op} ${answer}`).join(', ');
  return new ConformanceError(`${origin} does not serve POST ${pathname}{op}: ${shown}. Check the name of the contract and the route.`);
}

/** Calls a nonexistent operation, and throws if the service accepts it, because such a service would accept any call. */
async function askInvented(branch: TestedBranch): Promise<Reply> {
  const { origin } = new URL(branch.sign(INVENTED_OP).url);
  const reply = await branch.ask(INVENTED_OP);
  if (reply.kind === 'succeeded' || reply.kind === 'pending') {
    throw new ConformanceError(
      `${origin} accepts every call, also for the invented operation "${INVENTED_OP}". Answer 404 to what the service does not serve.`,
    );
  }
  if (reply.kind !== 'unclear') return reply;
  if (reply.status === null) throw new ConformanceError(`${origin} ${reply.what}. Start the service, or correct the address.`);
  if (reply.status < 300) throw new ConformanceError(`${origin} is no participant: it ${reply.what}. Correct the address.`);
  if (reply.status === 401) {
    throw new ConformanceError(
      `${origin} rejects the signature: it ${reply.what}. Use the key of this participant, and compare the clocks.`,
    );
  }
  return reply;
}

function isUnserved(reply: Reply, invented: Reply): boolean {
  if (reply.kind !== 'unclear') return false;
  return NOT_SERVED.includes(reply.status) || (invented.kind === 'unclear' && invented.status === reply.status);
}
