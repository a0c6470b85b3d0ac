/** Generated saga functions with steps that have no compensation, and the handwritten function that runs them. */
import { type History, refuses, returns } from '../../../libs/engine/test/sagas.js';
import type { Reply } from '../../../libs/engine/test/scripted-branches.js';
import type { SimRandom } from '../simulator/kernel/index.js';

/** A `credit` has no compensation. The parent can undo a `child`, but not a `lasting child`. No `signal` ever arrives. */
type Kind = 'debit' | 'try' | 'credit' | 'inline credit' | 'child' | 'lasting child' | 'sleep' | 'signal';

export interface Entry {
  /** Unique in its world. It also names the participant, so that each step has its own circuit breaker. */
  readonly id: string;
  readonly kind: Kind;
  /** Empty unless the entry is a child. */
  readonly program: Program;
  /** True if the function goes on without this entry, and awaits it only before it returns. */
  readonly isAwaitedLast?: true;
}

/** The groups run one after the other, and the entries of a group in parallel. */
export type Program = readonly (readonly Entry[])[];

const STEPS: readonly Kind[] = ['debit', 'debit', 'try', 'credit', 'credit', 'inline credit'];
const CHILDREN: readonly Kind[] = ['child', 'child', 'lasting child'];
const MAX_DEPTH = 2;
const SLEEP_MS = 40_000;

export const isCredit = ({ kind }: Entry) => kind === 'credit' || kind === 'inline credit';
export const isChild = ({ kind }: Entry) => CHILDREN.includes(kind);
export const hasCompensation = ({ kind }: Entry) => kind === 'debit' || kind === 'try' || kind === 'child';

export function generate(random: SimRandom, prefix: string, depth = 0): Program {
  const entryOf = (id: string): Entry => {
    if (depth < MAX_DEPTH && random.chance(0.15)) return { id, kind: random.pick(CHILDREN), program: generate(random, id, depth + 1) };
    return { id, kind: random.pick(STEPS), program: [] };
  };
  return Array.from({ length: random.int(depth === 0 ? 2 : 1, 4 - depth) }, (_, at): readonly Entry[] => {
    const id = `${prefix}-${at}`;
    if (depth === 0 && at > 1 && random.chance(0.25)) return [{ id, kind: random.pick<Kind>(['sleep', 'signal']), program: [] }];
    return random.chance(0.25) ? [entryOf(`${id}a`), entryOf(`${id}b`)] : [entryOf(id)];
  });
}

/** Starts a child before anything binds the saga, and goes on to a credit while that child runs. */
export function generateBesideChild(random: SimRandom, prefix: string): Program {
  const entry = (name: string, kind: Kind): Entry => ({ id: `${prefix}-${name}`, kind, program: [] });
  const child: Entry = { ...entry('0a', 'child'), program: [[entry('0a-0', 'debit')]], isAwaitedLast: true };
  return [[child, entry('0b', random.pick<Kind>(['debit', 'sleep']))], [entry('1', 'debit')], [entry('2', 'credit')]];
}

export function entriesOf(program: Program): readonly Entry[] {
  return program.flat().flatMap((entry) => [entry, ...entriesOf(entry.program)]);
}

/** The payload of each saga is its program. The function lets every rejection abort the saga. */
export function answer({ payload, steps, open }: History): Reply {
  const refused = Object.values(steps).find((step) => step.refused !== undefined)?.refused;
  if (refused !== undefined) return refuses(refused.code);
  const program = payload.program as Program;
  const unfinished = program.flat().filter(({ id }) => !(id in steps));
  if (unfinished.length === 0) return returns();
  const next = program.find((group) => group.some((entry) => unfinished.includes(entry) && !entry.isAwaitedLast)) ?? [];
  const fresh = next.filter(({ id }) => !(id in steps || id in open));
  const requested = Object.fromEntries(fresh.map((entry) => [entry.id, requestOf(entry)]));
  const wait = unfinished.some(({ isAwaitedLast }) => isAwaitedLast) ? 'any' : 'all';
  return { kind: 'responds', body: { steps: requested, wait, binds: true } };
}

function requestOf({ id, kind, program }: Entry): object {
  const contract = `${id}.work`;
  const child = { child: 'order.checkout', payload: { id, program } };
  const requests: Record<Kind, object> = {
    debit: { contract },
    try: { contract, tcc: true },
    credit: { contract, compensate: 'none' },
    'inline credit': { inline: true, compensate: 'none' },
    child,
    'lasting child': { ...child, compensate: 'none' },
    sleep: { sleepMs: SLEEP_MS },
    signal: { signal: id },
  };
  return requests[kind];
}
