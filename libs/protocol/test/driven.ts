/** Drives one transaction through the state machine, event by event, for the tests of behaviour that a golden transcript cannot show. */
import {
  type AnswerRules,
  type BranchDefinition,
  begin,
  type Code,
  checkedAnswer,
  type Definition,
  EXTERNAL_OUTCOME_UNKNOWN,
  historyOf,
  type Invoke,
  imageOf,
  initiatorBranch,
  load,
  type Origin,
  type Outcome,
  type Policy,
  type ProtocolEvent,
  planFor,
  shippedPolicies,
  step,
  type Transaction,
} from '../src/index.js';

type WithoutTime<Event> = Event extends unknown ? Omit<Event, 'atMs'> : never;
export type UntimedEvent = WithoutTime<ProtocolEvent>;

export const START_MS = 1_000_000;
/** The function of a saga is called and resolved under this id. */
export const FUNCTION = initiatorBranch;

/** The shipped policies of these names, without jitter. */
export const standard: Policy = { ...shippedPolicies.find(({ name }) => name === 'standard')!, jitter: 0 };
export const patient: Policy = { ...shippedPolicies.find(({ name }) => name === 'patient')!, jitter: 0 };

export const SUCCESS: Outcome = { kind: 'succeeded' };
export const PENDING: Outcome = { kind: 'pending' };
export const FAILURE: Outcome = { kind: 'unknown', code: 'http_500', message: 'broken' };
export const REJECTION: Outcome = { kind: 'rejected', refusal: { code: 'NO', message: 'refused' } };

/** What an external branch responds to a try or action whose outcome is unknown, and to its rollback. */
export const ASKS_WHETHER: Outcome = {
  kind: 'unknown',
  code: 'http_422',
  message: `answered 422: ${EXTERNAL_OUTCOME_UNKNOWN} Find the key K at the provider. Resolve the branch as succeeded if the payment exists.`,
  error: { code: EXTERNAL_OUTCOME_UNKNOWN },
};
export const ASKS_TO_UNDO: Outcome = {
  kind: 'rejected',
  refusal: { code: EXTERNAL_OUTCOME_UNKNOWN, message: 'Find the key K at the provider, and undo it there if it exists.' },
};

/** The entries that the function of a saga requests most often. */
export const STEP = { contract: 'shop.step' };
export const PIVOT = { ...STEP, pivot: true };

const ORIGIN = { gid: 'g', name: 'checkout', businessKey: null, createdBy: 'shop' };
const NO_LIMITS: AnswerRules = { rowBytes: 2 ** 30, maxBranches: 200, maxPayloadBytes: 2 ** 30, problemOf: () => null };

export function branch(id: string, more: Partial<BranchDefinition> = {}): BranchDefinition {
  return { id, endpoint: STEP, payload: '{}', after: [], compensate: 'default', pivot: false, run: 'coordinator', ...more };
}

/** By default, a saga with the steps `a` and `b`, which run one after the other. */
export function transaction(more: Partial<Definition> = {}, policy = standard): Driven {
  const branches = [branch('a'), branch('b', { after: ['a'] })];
  const { name, version } = policy;
  const definition: Definition = { pattern: 'saga', driver: 'coordinator', policy: { name, version }, stepwise: false, branches, ...more };
  return new Driven({ ...ORIGIN, definition }, policy);
}

/** A saga as code on a coordinator whose nodes are all upgraded, whose function has not been called yet. */
export function saga(more: Partial<Code> = {}, policy = patient): Driven {
  const code: Code = { endpoint: { contract: 'shop.checkout' }, payload: '{}', notes: [], journal: true, maxEntries: 200, ...more };
  return transaction({ code, branches: [] }, policy);
}

/** A saga that began while a coordinator without journals was running. */
export function sagaWithoutJournal(policy = patient): Driven {
  return saga({ journal: undefined, maxEntries: undefined }, policy);
}

/** A message whose initiator submits it, and can be asked. */
export function message(more: Partial<Definition> = {}, policy = standard): Driven {
  return transaction({ pattern: 'message', driver: 'initiator', checkBack: STEP, branches: [branch('a')], ...more }, policy);
}

export class Driven {
  tx: Transaction;
  nowMs = START_MS;
  /** The effect of the last event, such as `done`, `ignored late_reply` or `refused not_parked: ...`. */
  answer = '';
  /** What the coordinator has made of the function's last response: `accepted`, or a code and a message. */
  verdict = '';
  private before: Transaction;
  private readonly inFlight = new Map<string, Invoke>();

  constructor({ definition, ...origin }: Omit<Origin, 'createdAtMs'> & { readonly definition: Definition }, policy = patient) {
    this.tx = begin({ ...origin, createdAtMs: START_MS }, definition, policy);
    this.before = this.tx;
  }

  /** The calls that may be sent now, such as `a action`. */
  get due(): string[] {
    return this.plan.invokes.map(({ branch: id, op }) => `${id} ${op}`);
  }

  get plan(): ReturnType<typeof planFor> {
    return planFor(this.tx, this.tx, this.nowMs);
  }

  /** How soon the change of the last event must be written. */
  get flush(): string {
    return planFor(this.tx, this.before, this.nowMs).flush;
  }

  /** The body of the function's next call, without the wrapper that keeps older libraries out. */
  get history(): Record<string, unknown> & { steps: Record<string, object>; open: Record<string, object>; journal: string[] } {
    const body = JSON.parse(historyOf(this.tx));
    return body.history ?? body;
  }

  branch(id: string): Transaction['branches'][number] & { readonly definition: BranchDefinition } {
    const index = this.tx.graph.indexOf.get(id)!;
    return { ...this.tx.branches[index]!, definition: this.tx.definition.branches[index]! };
  }

  apply(event: UntimedEvent): this {
    this.before = this.tx;
    const { tx, answer } = step(this.tx, { ...event, atMs: this.nowMs });
    this.tx = tx;
    if (answer.kind === 'refused') this.answer = `refused ${answer.code}: ${answer.detail}`;
    else this.answer = answer.kind === 'ignored' ? `ignored ${answer.reason}` : answer.kind;
    return this;
  }

  /** Lets time pass without a timer event, as it does while no node drives the transaction. */
  pass(ms: number): this {
    this.nowMs += ms;
    return this;
  }

  wait(ms: number): this {
    return this.pass(ms).apply({ kind: 'woke' });
  }

  /** Sends the due call of a branch. */
  send(id: string): this {
    const call = this.plan.invokes.find(({ branch: due }) => due === id);
    if (call === undefined) throw new Error(`No call of ${id} is due, but only these: ${this.due.join(', ')}`);
    this.inFlight.set(id, call);
    return this.apply({ kind: 'sent', branch: id, op: call.op, attempt: call.attempt });
  }

  /** Ends the branch's call in flight, which it sends first if there is none. */
  call(id: string, outcome: Outcome = SUCCESS): this {
    if (!this.inFlight.has(id)) this.send(id);
    const { op, attempt } = this.inFlight.get(id)!;
    this.inFlight.delete(id);
    return this.apply({ kind: 'replied', branch: id, op, attempt, outcome, random: 0 });
  }

  /** Ends a call of the function with a 202 response. `body` overrides its members, or is its whole text. */
  respond(body: object | string, limits: Partial<AnswerRules> = {}): this {
    const named = typeof body === 'string' ? body : JSON.stringify({ steps: {}, wait: 'any', ...body });
    return this.functionEnds({ kind: 'pending', named }, limits);
  }

  request(steps: object, more: object = {}): this {
    return this.respond({ steps, ...more });
  }

  /** Ends a call of the function with any outcome, which is checked as the engine does. */
  functionEnds(outcome: Outcome, limits: Partial<AnswerRules> = {}): this {
    if (!this.inFlight.has(FUNCTION)) this.send(FUNCTION);
    const checked = checkedAnswer(this.tx, outcome, { ...NO_LIMITS, ...limits }, this.nowMs);
    const problem = checked.kind === 'rejected' ? checked.refusal : checked.kind === 'unknown' ? checked : undefined;
    this.verdict = problem === undefined ? 'accepted' : `${problem.code}: ${problem.message}`;
    return this.call(FUNCTION, checked);
  }

  signal(name: string, id = name, payload = '{}'): this {
    return this.apply({ kind: 'signalled', signal: { id, name, payload, by: 'shop' } });
  }

  abort(more: Partial<Extract<UntimedEvent, { kind: 'abortRequested' }>> = {}): this {
    return this.apply({ kind: 'abortRequested', code: 'asked', message: 'asked for', by: 'ada', ...more });
  }

  submit(branches: readonly string[] | null, more: Partial<Extract<UntimedEvent, { kind: 'submitted' }>> = {}): this {
    return this.apply({ kind: 'submitted', branches, by: 'shop', ...more });
  }

  /** `call` is a branch and its op, such as `a action`. */
  resolve(call: string, outcome: 'succeeded' | 'failed', more: { readonly force?: true; readonly result?: string } = {}): this {
    const [id, op] = call.split(' ') as [string, Invoke['op']];
    return this.apply({ kind: 'resolvedByHand', branch: id, op, outcome, by: 'ada', ...more });
  }

  /** Another node loads what is stored. The calls in flight are lost. */
  reload(): this {
    const { gid, name, businessKey, createdBy, createdAtMs, policy } = this.tx;
    const origin = { gid, name, businessKey, createdBy, createdAtMs };
    this.tx = load({ origin, image: imageOf(this.tx), policy, version: 1, finishedAtMs: null });
    this.inFlight.clear();
    return this;
  }
}
