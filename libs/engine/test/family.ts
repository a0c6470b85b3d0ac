/**
 * For tests of operator actions: the saga `g` and its descendants, whose payloads are their plans. A step whose id starts with `broken` is
 * parked at its first call, one that starts with `sticky` at its compensation, and a try that starts with `unsold` at its confirm. No
 * function catches a failure.
 */
import { childGidOf, type Definition, type Policy, type Transaction } from '@assent/protocol';
import type { ActionResult, ActionSpec } from '../src/commands/index.js';
import type { Engine } from '../src/engine.js';
import { loadWith } from '../src/rows.js';
import type { AuditRow } from '../src/transaction-store.js';
import { codeSaga, under } from './requests.js';
import { byHand, type History, refuses, responds, sequence } from './sagas.js';
import type { Answer } from './scripted-branches.js';
import { aTroubledWorld, type TroubledWorld } from './troubled-world.js';

/** The function requests one group after the other. */
export interface Plan {
  readonly groups: readonly object[];
  /** The plan of its successor. */
  readonly continueWith?: Plan;
}

/** The gid of the saga that these steps lead to. */
export const gidAt = (...path: readonly string[]) => path.reduce(childGidOf, 'g');

function answerOf({ branch, op, payload }: { readonly branch: string; readonly op: string; readonly payload: string }): Answer {
  if (op === 'confirm' && branch.startsWith('unsold')) return { kind: 'fails' };
  if (op === 'cancel') return { kind: 'succeeds' };
  if (op !== 'next') return { kind: branch.startsWith(op === 'compensate' || op === 'undo' ? 'sticky' : 'broken') ? 'fails' : 'succeeds' };
  const body = JSON.parse(payload) as { readonly history?: unknown };
  const history = (body.history ?? body) as History & { readonly payload: Plan };
  const [id, failed] = Object.entries(history.steps).find(([, { refused }]) => refused !== undefined) ?? [];
  if (failed?.refused !== undefined) return refuses(failed.refused.code, id);
  const { groups, continueWith } = history.payload;
  const reply = sequence(...groups)(history);
  return reply.kind === 'decides' && continueWith !== undefined ? responds({ end: { continueWith } }) : reply;
}

export class Family {
  readonly engine: Engine;

  private constructor(
    readonly world: TroubledWorld,
    readonly node: ReturnType<TroubledWorld['node']>,
    /** The sagas start with the first. Only the last aborts when attempts run out. */
    readonly policies: readonly Policy[],
  ) {
    this.engine = node.engine;
  }

  static async begun(plan: Plan): Promise<Family> {
    const world = aTroubledWorld();
    const limits = { deadlineMs: null, forwardAttempts: 1, endAttempts: 1, onExhausted: 'park' } as const;
    const parks = { ...world.database.policies[0]!, ...limits, name: 'parks' };
    const policies = [parks, { ...parks, name: 'alike' }, { ...parks, name: 'aborts', onExhausted: 'abort' } as const];
    world.database.policies.push(...policies);
    world.branches.otherwise(answerOf);
    const family = new Family(world, await world.start('a'), policies);
    await world.clock.settled(family.engine.begin(under('parks', codeSaga('g', JSON.stringify(plan)))));
    return family;
  }

  static async settled(plan: Plan): Promise<Family> {
    const family = await Family.begun(plan);
    await family.settle();
    return family;
  }

  /** Runs until no participant has been called, and no saga has changed its status, for longer than nodes need to notify each other. */
  async settle(): Promise<void> {
    const { clock, branches, database } = this.world;
    const state = () => [branches.sent.length, ...[...database.transactions.values()].map(({ status }) => status)].join();
    for (let before = ''; before !== state(); await clock.advance(2_500)) before = state();
  }

  act(spec: ActionSpec, gid = 'g', engine = this.engine): Promise<ActionResult> {
    return this.world.clock.settled(engine.runAction(gid, byHand(spec)));
  }

  stored(gid: string): Transaction {
    const row = this.world.row(gid);
    const { name } = (JSON.parse(row.definition) as Definition).policy;
    return loadWith(row, this.world.database.policies.find((policy) => policy.name === name)!);
  }

  all(): readonly Transaction[] {
    return [...this.world.database.transactions.keys()].map((gid) => this.stored(gid));
  }

  /** The stored states of a saga and its descendants. */
  membersOf(gid: string): readonly Transaction[] {
    const all = this.all();
    const members = [this.stored(gid)];
    for (const member of members) members.push(...all.filter(({ definition }) => definition.code?.parent?.gid === member.gid));
    return members;
  }

  /** The audit rows of all applied actions. */
  applied(): readonly AuditRow[] {
    return [...this.world.database.audit.values()].flat().filter(({ detail }) => detail.includes('"outcome":"done"'));
  }
}
