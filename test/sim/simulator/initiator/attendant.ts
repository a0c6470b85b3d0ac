/**
 * An operator who intervenes in one transaction during the faults: resolves parked ops, edits payloads, changes the policy, aborts, or settles a mixed end.
 * Before an op is resolved it is sealed at its participant; sometimes the operator forces the resolution although that failed. Actions take
 * the same way as in the coordinator's administration.
 */
import type { ActionResult, ActionSpec, Choices, Engine, OperatorAction, SealOutcome } from '@assent/engine';
import type { Op, Policy } from '@assent/protocol';
import type { Marks, SimRandom } from '../kernel/index.js';
import type { Order } from '../participant/shop.js';
import type { ByHand, Promises } from '../truth/index.js';
import type { Api } from './api.js';
import { newActionId, untilDone } from './until-done.js';

/** The coordinator's own check of a participant's answer to a seal: the refusal of the resolution, or `null`. */
export type JudgeSeal = (sealing: SealOutcome, op: string, outcome: 'succeeded' | 'failed') => 'not_sealed' | 'had_run' | null;

const COMES_AFTER_MS = [0, 1_500] as const;
/** Half of the operators come while the first steps are running. */
const COMES_EARLY_MS = [0, 60] as const;
const LOOKS_EVERY_MS = [150, 1_200] as const;
/** After this the operator gives up, and what is parked stays parked. */
const MAX_READS = 9;
/** The share of operators who force a resolution if the seal fails. */
const INSIST = 0.25;
const MAX_QUANTITY = 3;

export interface AttendantContext {
  readonly api: Api;
  readonly random: SimRandom;
  readonly promises: Promises;
  readonly byHand: ByHand;
  readonly marks: Marks;
  readonly policies: readonly Policy[];
  readonly judgeSeal: JudgeSeal;
  /** The durable payload of a branch, or `null` if there is no such branch. */
  readonly payloadOf: (gid: string, branch: string) => string | null;
  /** Database time. */
  readonly nowMs: () => number;
}

type Done = ActionResult | { readonly kind: 'not_sealed' | 'had_run' };
type Settlement = ActionSpec & { readonly kind: 'resolve' };

export class Attendant {
  /** By branch and op: the outcome, according to the participant. */
  private readonly learned = new Map<string, 'succeeded' | 'failed'>();

  constructor(
    private readonly gid: string,
    private readonly context: AttendantContext,
  ) {}

  async run(): Promise<void> {
    const { api, random, promises } = this.context;
    const [soonestMs, latestMs] = random.chance(0.5) ? COMES_EARLY_MS : COMES_AFTER_MS;
    await api.pause(random.between(soonestMs, latestMs));
    for (let look = 0; look < MAX_READS; look += 1) {
      const onAnswer = ({ view }: Choices) => promises.shown(view);
      const seen = await api.once({ name: `${this.gid} look`, ask: (engine) => engine.choices(this.gid), onAnswer });
      if (seen.kind === 'answered') {
        const { finishedAtMs, mixed, version } = seen.value.view;
        if (finishedAtMs !== null && mixed) await this.ask({ kind: 'settle' }, version);
        if (finishedAtMs !== null) return;
        const spec = this.choose(seen.value);
        if (spec !== null) await this.ask(spec, version);
      }
      await api.pause(random.between(...LOOKS_EVERY_MS));
    }
  }

  private choose({ choices }: Choices): ActionSpec | null {
    const { random } = this.context;
    const legal = new Map(choices.filter(({ refusal }) => refusal === null).map((choice) => [choice.kind, choice.targets]));
    const parked = legal.get('resolve') ?? [];
    if (parked.length > 0 && random.chance(0.85)) {
      const { branch, op = '' } = random.pick(parked);
      return random.chance(0.2) ? { kind: 'retry', branch } : { kind: 'resolve', branch, op, outcome: this.outcomeOf(branch, op) };
    }
    const editable = legal.get('edit-payload') ?? [];
    if (editable.length > 0 && random.chance(0.6)) return this.edit(random.pick(editable).branch);
    const kind = random.pick(['change-policy', 'change-policy', 'abort', ...Array<'nothing'>(9).fill('nothing')] as const);
    if (kind === 'abort') return { kind, code: 'aborted_by_request', message: 'a person gives it up' };
    return kind === 'change-policy' ? { kind, policy: random.pick(this.context.policies) } : null;
  }

  /** A try that never ran cannot be confirmed, so it is not resolved as succeeded unless the participant says so. */
  private outcomeOf(branch: string, op: string): 'succeeded' | 'failed' {
    const learned = this.learned.get(`${branch}/${op}`);
    if (learned !== undefined) return learned;
    return op !== 'try' && this.context.random.chance(0.5) ? 'succeeded' : 'failed';
  }

  private edit(branch: string): ActionSpec | null {
    const payload = this.context.payloadOf(this.gid, branch);
    if (payload === null) return null;
    const order = JSON.parse(payload) as Order;
    const quantity = (order.quantity % MAX_QUANTITY) + 1;
    return { kind: 'edit-payload', branch, payload: JSON.stringify({ ...order, quantity }) };
  }

  private async ask(spec: ActionSpec, version: number): Promise<void> {
    const { api, random, byHand, promises, marks, nowMs } = this.context;
    const ifVersion = random.chance(0.5) ? version : null;
    const action: OperatorAction = { id: newActionId(random, nowMs()), spec, by: 'operator', reason: 'by hand', ifVersion, metadata: {} };
    const insists = random.chance(INSIST);
    byHand.asks(action);
    if (spec.kind === 'retry' || spec.kind === 'change-policy') promises.renews(this.gid);
    const ask = (engine: Engine): Promise<Done> =>
      spec.kind === 'resolve' ? this.settle(engine, action, spec, insists ? 'insists' : 'yields') : engine.runAction(this.gid, action);
    const onAnswer = (done: Done) => {
      if (!('view' in done) || done.kind === 'recorded') return;
      if (done.kind === 'done') byHand.acknowledged(this.gid, action);
      else byHand.acknowledgedBefore(this.gid, action);
      if (spec.kind === 'abort') promises.decided(done.view.gid, 'abort', done.view);
    };
    const reply = await untilDone(api, random, { name: `${this.gid} ${spec.kind}`, ask, onAnswer });
    if (reply.kind !== 'answered') return;
    if (reply.value.kind === 'had_run' && spec.kind === 'resolve') this.learn(spec);
    marks.reach(markOf(reply.value, spec));
  }

  /**
   * As the administration does it: an action that would be refused is not sealed, and a failed seal refuses the action unless it is forced.
   */
  private async settle(
    engine: Engine,
    action: OperatorAction,
    { branch, op, outcome }: Settlement,
    stance: 'insists' | 'yields',
  ): Promise<Done> {
    const { byHand, marks, judgeSeal } = this.context;
    if ((await engine.previewAction(this.gid, action)).refusal === null) {
      const sealing = await engine.seal(this.gid, branch, op as Op);
      const objection = judgeSeal(sealing, op, outcome);
      if (objection === null) byHand.mayResolve(this.gid, branch, sealing);
      const isForced = objection === 'not_sealed' && stance === 'insists';
      if (objection !== null && !isForced) {
        await engine.auditRefusal(this.gid, { ...action, action: 'resolve', refusal: { code: objection, detail: '' }, metadata: {} });
        return { kind: objection };
      }
      if (isForced) marks.reach('settled by force');
      byHand.settles(this.gid, branch, isForced ? 'force' : 'sealed');
    }
    return engine.runAction(this.gid, action);
  }

  private learn({ branch, op, outcome }: Settlement): void {
    this.learned.set(`${branch}/${op}`, outcome === 'failed' ? 'succeeded' : 'failed');
  }
}

function markOf({ kind: end }: Done, { kind }: ActionSpec): string {
  if (end === 'not_sealed') return 'settled without a seal';
  if (end === 'had_run') return 'settled otherwise than it had run';
  const marks = {
    resolve: 'settled by hand',
    'edit-payload': 'payload edited',
    'change-policy': 'policy changed',
    abort: 'aborted by hand',
    settle: 'mixed transaction settled',
  };
  return marks[kind as keyof typeof marks] ?? `done: ${kind}`;
}
