/**
 * A world in which generated saga functions meet outages that outlast their deadlines and attempts, and a crash of their node. Without a
 * rejection, a chosen limit or a wait for a signal, no saga may end aborted with a binding step in effect. The judge knows only the
 * programs and what took effect at the participants.
 */
import type { BranchCall, Engine } from '@assent/engine';
import { childGidOf, isFinal, type Policy, shippedPolicies, type TransactionView } from '@assent/protocol';
import { codeSaga, withDeadline } from '../../../libs/engine/test/requests.js';
import { byHand, type History } from '../../../libs/engine/test/sagas.js';
import type { Answer } from '../../../libs/engine/test/scripted-branches.js';
import { aTroubledWorld, many, type TroubledWorld } from '../../../libs/engine/test/troubled-world.js';
import { SimRandom } from '../simulator/kernel/index.js';
import {
  answer,
  type Entry,
  entriesOf,
  generate,
  generateBesideChild,
  hasCompensation,
  isChild,
  isCredit,
  type Program,
} from './programs.js';

const SAGAS = 80;
/** How many sagas get each of the troubles that chance would rarely combine with the right program. */
const AIMED_SAGAS = 6;
const DEADLINE_MS = 30_000;
/** Covers the takeover after a crash. */
const LATE_MS = DEADLINE_MS + 10_000;
/** The shorter outage outlasts the standard deadline, and the longer one the default attempts too. */
const [OUTAGE_MS, LONG_OUTAGE_MS] = [45_000, 480_000];
const OPERATOR_AFTER_MS = 540_000;
const SIGNAL_WAIT = 'waiting for the signal';
const REJECTION: Answer = { kind: 'refuses', code: 'NO' };
const FAILURES = ['refuses_connection', 'lost', 'answer_lost', 'fails', 'fails'] as const;

const shipped = (name: string) => shippedPolicies.find((policy) => policy.name === name)!;
/** Every other saga runs under an edit of `standard`. Only the second edit chooses a deadline. */
const EDITED: Readonly<Record<'default' | 'other policy', Policy>> = {
  default: { ...shipped('standard'), version: 2, maxPendingMs: 3_600_000 },
  'other policy': { ...shipped('flash-sale'), name: 'standard', version: 3 },
};

interface Saga {
  readonly gid: string;
  readonly program: Program;
  readonly limits: 'default' | 'own deadline' | 'other policy';
}

/** What happens to the calls of a step, or to those of the function that follow it. The step of a child is its function's first call. */
interface Trouble {
  readonly at: 'step' | 'function';
  readonly answer: Answer;
  readonly forMs: number;
  /** The answer after `forMs`, if that is not the normal one. */
  readonly afterwards?: Answer;
  sinceMs?: number;
}

/** Returns what went wrong in the world of this seed. */
export async function runBindingWorld(seed: number): Promise<readonly string[]> {
  const random = new SimRandom(seed);
  const world = aTroubledWorld();
  world.database.policies.push(...Object.values(EDITED));
  const limits = () => random.pick(['default', 'default', 'default', 'default', 'own deadline', 'other policy'] as const);
  const sagas = many(SAGAS, 's').map((gid) => ({ gid, program: generate(random, gid), limits: limits() }));
  const troubles = new Map(sagas.map(({ program }) => [random.pick(entriesOf(program)).id, troubleOf(random)]));
  for (const { gid, program, step, trouble } of aimedSagas(new SimRandom(seed))) {
    sagas.push({ gid, program, limits: 'default' });
    troubles.set(step.id, trouble);
  }
  serve(world, troubles);
  const nodes = [await world.start('first')];
  await world.clock.settled(Promise.all(sagas.map((saga, at) => nodes[0]!.engine.begin(requestOf(saga, at)))));
  if (seed % 2 === 0) {
    await world.clock.advance(random.pick([random.int(5, 60), random.int(1_000, 20_000)]));
    nodes[0]!.crash();
    nodes.push(await world.start('second'));
  }
  const { engine } = nodes.at(-1)!;
  await world.clock.advance(OPERATOR_AFTER_MS);
  await retryParked(world, engine);
  const warned = nodes.flatMap(({ monitor }) => monitor.overdueSagas);
  const views = await world.clock.settled(Promise.all(sagas.map(({ gid }) => engine.get(gid, []))));
  return sagas.flatMap((saga, at) => {
    const problem = wrongEnd(world, saga, views[at]!) ?? wrongTime(saga, views[at]!, warned.filter((gid) => gid === saga.gid).length);
    return problem === null ? [] : [`${saga.gid} ${problem}: ${JSON.stringify(saga)}`];
  });
}

function requestOf({ gid, program, limits }: Saga, place: number) {
  const request = codeSaga(gid, JSON.stringify({ program }));
  if (limits === 'own deadline') return withDeadline(DEADLINE_MS, request);
  const { name, version } = place % 2 === 1 ? EDITED[limits] : shipped(limits === 'default' ? 'standard' : 'flash-sale');
  return { ...request, definition: { ...request.definition, policy: { name, version } } };
}

function troubleOf(random: SimRandom): Trouble {
  if (random.chance(0.1)) return { at: 'step', answer: REJECTION, forMs: Number.POSITIVE_INFINITY };
  const at = random.chance(0.25) ? 'function' : 'step';
  const kind = at === 'function' ? 'fails' : random.pick(FAILURES);
  // Calls without a response use no attempts, so a long silence would only take longer to simulate.
  return { at, answer: { kind }, forMs: kind === 'fails' && random.chance(0.7) ? LONG_OUTAGE_MS : OUTAGE_MS };
}

/** Sagas whose last step is rejected after the standard deadline, and sagas whose child uses up its attempts while they go on. */
function aimedSagas(random: SimRandom) {
  const rejectedLate = many(AIMED_SAGAS, 'late').map((gid) => {
    const step: Entry = { id: `${gid}-1`, kind: random.pick(['credit', 'inline credit'] as const), program: [] };
    const program: Program = [[{ id: `${gid}-0`, kind: 'debit', program: [] }], [step]];
    const trouble: Trouble = { at: 'step', answer: { kind: 'fails' }, forMs: OUTAGE_MS, afterwards: REJECTION };
    return { gid, program, step, trouble };
  });
  const besideChild = many(AIMED_SAGAS, 'beside').map((gid) => {
    const program = generateBesideChild(random, gid);
    const trouble: Trouble = { at: 'step', answer: { kind: 'fails' }, forMs: LONG_OUTAGE_MS };
    return { gid, program, step: program[0]![0]!.program[0]![0]!, trouble };
  });
  return [...rejectedLate, ...besideChild];
}

function serve({ branches, clock }: TroubledWorld, troubles: ReadonlyMap<string, Trouble>): void {
  const disturbed = (id: string, at: Trouble['at']) => {
    const trouble = troubles.get(id);
    if (trouble?.at !== at) return undefined;
    trouble.sinceMs ??= clock.monotonicMs();
    return clock.monotonicMs() - trouble.sinceMs < trouble.forMs ? trouble.answer : trouble.afterwards;
  };
  branches.otherwise(({ op, branch, payload }: BranchCall): Answer => {
    if (op !== 'next') return disturbed(branch, 'step') ?? { kind: 'succeeds' };
    const history = JSON.parse(payload) as History;
    const last = history.journal.at(-1);
    if (last !== undefined) return disturbed(last, 'function') ?? answer(history);
    // All functions share a circuit breaker, which the other failures would open.
    const atStart = disturbed(String(history.payload.id), 'step');
    return atStart?.kind === 'fails' ? atStart : answer(history);
  });
}

/** Retries whatever is unfinished once all outages are over, and lets the sagas end. */
async function retryParked(world: TroubledWorld, engine: Engine): Promise<void> {
  const open = [...world.database.transactions.values()].filter(({ status }) => !isFinal(status));
  await world.clock.settled(Promise.allSettled(open.map(({ gid }) => engine.runAction(gid, byHand({ kind: 'retry', branch: null })))));
  await world.clock.advance(4 * DEADLINE_MS);
}

function wrongEnd(world: TroubledWorld, { gid, program, limits }: Saga, { status, mixed, decision }: TransactionView): string | null {
  if (!isFinal(status)) return `is still ${status}`;
  if (status === 'committed') return mixed ? 'has committed as mixed' : null;
  const { code, message = '' } = decision?.reason ?? {};
  if (message.includes(SIGNAL_WAIT)) return mixed ? 'is mixed, although it has only waited for a signal' : null;
  if (wasRejected(world, gid, program)) return null;
  if (limits !== 'default') {
    const kept = bindingGroups(program)
      .flat()
      .find((entry) => isCredit(entry) && tookEffect(world, gid, entry));
    return kept === undefined || mixed ? null : `has aborted with ${code} and is not mixed, although ${kept.id} is in effect`;
  }
  const [kept] = bindingGroups(program)
    .flat()
    .flatMap((entry) => creditsInEffect(world, gid, entry));
  return kept === undefined ? null : `has aborted with ${code}, although ${kept} is in effect`;
}

/** A saga that cannot be bound must keep its deadline, and a bound one must be reported once when it passes it, and never get it back. */
function wrongTime({ program, limits }: Saga, { decision, createdAtMs }: TransactionView, warnings: number): string | null {
  const tookMs = (decision?.atMs ?? createdAtMs) - createdAtMs;
  if (tookMs < DEADLINE_MS) return warnings === 0 ? null : 'was reported as overdue before its deadline';
  const { code, message = '' } = decision?.reason ?? {};
  if (warnings > 0 && code === 'deadline' && !message.includes(SIGNAL_WAIT)) return 'has aborted at a deadline that it had outlasted';
  if (tookMs < LATE_MS) return null;
  const mayBeBound = limits === 'default' && (bindingGroups(program).flat().some(isCredit) || program.flat().some(isChild));
  if (!mayBeBound) return `was decided only after ${tookMs} ms`;
  return warnings === 1 ? null : `was reported as overdue ${warnings} times`;
}

/** The groups from the first one with a compensation on. */
function bindingGroups(program: Program): Program {
  const first = program.findIndex((group) => group.some(hasCompensation));
  return first < 0 ? [] : program.slice(first);
}

function creditsInEffect(world: TroubledWorld, gid: string, entry: Entry): readonly string[] {
  if (isCredit(entry)) return tookEffect(world, gid, entry) ? [entry.id] : [];
  return entry.program.flat().flatMap((inner) => creditsInEffect(world, childGidOf(gid, entry.id), inner));
}

function tookEffect({ branches }: TroubledWorld, gid: string, { id }: Entry): boolean {
  return branches.effectsOf(gid, id).forward === 'done';
}

function wasRejected(world: TroubledWorld, gid: string, program: Program): boolean {
  return program
    .flat()
    .some(
      ({ id, program: inner }) => world.branches.effectsOf(gid, id).forward === 'refused' || wasRejected(world, childGidOf(gid, id), inner),
    );
}
