/** For tests of sagas as code: one node, and a handwritten function that responds to the history of each call. */
import { begin, type Definition, imageOf, type Policy, type Transaction, type TransactionView } from '@assent/protocol';
import type { CommandResult, SignalRequest } from '../src/api.js';
import type { ActionSpec, OperatorAction } from '../src/commands/index.js';
import type { Engine } from '../src/engine.js';
import type { EngineOptions } from '../src/options.js';
import { loadWith } from '../src/rows.js';
import type { RecordingMonitor } from './recording-monitor.js';
import { codeSaga, under } from './requests.js';
import type { Reply } from './scripted-branches.js';
import { aTroubledWorld, type TroubledWorld } from './troubled-world.js';

export interface History {
  readonly payload: Readonly<Record<string, unknown>>;
  readonly steps: Readonly<Record<string, { readonly result?: unknown; readonly refused?: { readonly code: string } }>>;
  readonly journal: readonly string[];
  readonly open: Readonly<Record<string, object>>;
  readonly input?: unknown;
  readonly maxRules?: number;
  readonly offers?: readonly string[];
  readonly version?: number;
}

export type Code = (history: History) => Reply;

export const step = (participant: string, more: object = {}) => ({ contract: `${participant}.work`, ...more });
export const names = (steps: object = {}): Reply => ({ kind: 'responds', body: { steps, wait: 'any' } });
export const awaits = (steps: object, progress: object): Reply => ({ kind: 'responds', body: { steps, wait: 'any', progress } });
/** A response under rules 2. */
export const responds = (body: object): Reply => ({ kind: 'responds', body: { steps: {}, wait: 'any', rules: 2, ...body } });
export const returns = (result?: string): Reply => ({ kind: 'decides', outcome: { kind: 'succeeded', result } });
export const refuses = (code: string, id?: string): Reply => ({
  kind: 'decides',
  outcome: { kind: 'rejected', refusal: { code, message: '' }, step: id },
});

/** A function that names one group after the other, whatever their outcomes are, and then returns or refuses. */
export function sequence(...groups: readonly (object | 'refuses')[]): Code {
  return ({ steps }) => {
    const next = groups.find((group) => group === 'refuses' || Object.keys(group).some((id) => !(id in steps)));
    if (next === undefined) return returns();
    return next === 'refuses' ? refuses('NO') : { kind: 'responds', body: { steps: next } };
  };
}

let actions = 0;

export function byHand(spec: ActionSpec): OperatorAction {
  actions += 1;
  return {
    id: `0199c2f0-0000-7000-8000-${String(actions).padStart(12, '0')}`,
    spec,
    by: 'ada',
    reason: 'a test',
    ifVersion: null,
    metadata: {},
  };
}

interface Start {
  readonly gid?: string;
  readonly policy?: string;
  readonly payload?: object;
  readonly deadlineMs?: number;
}

/** Methods without a gid mean the saga `g`. */
export class Sagas {
  /** The histories with which the function was called. */
  readonly asked: History[] = [];

  private constructor(
    readonly world: TroubledWorld,
    readonly engine: Engine,
    readonly monitor: RecordingMonitor,
  ) {}

  /** `policy`: how the policy `own` differs from one without a deadline. */
  static async with(
    code: Code,
    prepare?: (world: TroubledWorld) => unknown,
    policy: Partial<Policy> = {},
    options: Partial<EngineOptions> = {},
  ): Promise<Sagas> {
    const world = aTroubledWorld();
    world.database.policies.push({ ...world.database.policies[0]!, name: 'own', deadlineMs: null, ...policy });
    prepare?.(world);
    const { engine, monitor } = await world.start('a', options);
    const sagas = new Sagas(world, engine, monitor);
    world.branches.otherwise(({ op, payload }) => {
      if (op !== 'next') return { kind: 'succeeds' };
      const body = JSON.parse(payload) as History & { readonly history?: History };
      sagas.asked.push(body.history ?? body);
      return code(sagas.asked.at(-1)!);
    });
    return sagas;
  }

  async begin({ gid = 'g', policy = 'standard', payload = {}, deadlineMs }: Start = {}): Promise<TransactionView> {
    const request = under(policy, codeSaga(gid, JSON.stringify(payload)));
    return (await this.world.clock.settled(this.engine.begin({ ...request, definition: { ...request.definition, deadlineMs } }))).view;
  }

  /** Stores the saga `g` as an idle row that has only these of the journal and the offers, and waits for the first call of its function. */
  async takeOver(form: Partial<NonNullable<Definition['code']>>, policyName = 'standard'): Promise<void> {
    const { database, clock } = this.world;
    const { gid, name, businessKey, createdBy, contentHash, definition } = under(policyName, codeSaga('g'));
    const origin = { gid, name, businessKey, createdBy, createdAtMs: clock.databaseMs() };
    const policy = database.policies.find((one) => one.name === policyName)!;
    const image = imageOf(begin(origin, { ...definition, code: { ...definition.code!, ...form } }, policy));
    const idle = { version: 1, flush: '1', owner: null, dueAtMs: origin.createdAtMs, finishedAtMs: null };
    database.transactions.set(gid, { ...origin, ...image, ...idle, pattern: 'saga', contentHash });
    await this.until('its function is called', () => this.asked.length > 0);
  }

  async run(start: Start = {}): Promise<TransactionView> {
    await this.begin(start);
    return this.ended(start.gid);
  }

  async ended(gid = 'g'): Promise<TransactionView> {
    await this.world.allFinal([gid]);
    return this.get(gid);
  }

  get(gid = 'g'): Promise<TransactionView> {
    return this.world.clock.settled(this.engine.get(gid));
  }

  stored(gid = 'g'): Transaction {
    return loadWith(this.world.row(gid), this.world.database.policies[0]!);
  }

  signal(name: string, differing: Partial<SignalRequest> = {}, engine = this.engine): Promise<CommandResult> {
    return this.world.clock.settled(engine.signal('g', { id: name, name, payload: '{}', by: 'local', ...differing }));
  }

  act(action: OperatorAction, gid = 'g'): Promise<unknown> {
    return this.world.clock.settled(this.engine.runAction(gid, action));
  }

  until(what: string, condition: () => boolean): Promise<void> {
    return this.world.clock.until(what, condition);
  }

  /** The ops that were sent to these branches, in order. */
  sent(...branches: readonly string[]): readonly string[] {
    return this.world.branches.calls.filter(({ branch }) => branches.includes(branch)).map(({ op }) => op);
  }

  bodiesOf(branch: string, op: string): readonly unknown[] {
    return this.world.branches.calls
      .filter((call) => call.branch === branch && call.op === op)
      .map(({ payload }) => JSON.parse(payload) as unknown);
  }

  failedCalls(): readonly string[] {
    return (this.world.database.attempts.get('g') ?? []).map(({ code }) => code);
  }
}
