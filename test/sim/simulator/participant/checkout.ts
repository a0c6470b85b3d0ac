/**
 * The function of a saga as code: it names the steps that its input lists, one answer after the other, and replaces a refused step if it
 * can. A few functions answer at random, so that a repeated call gets another answer.
 */
import type { Outcome } from '@assent/protocol';
import type { SimRandom } from '../kernel/index.js';
import { type BatchHistory, collect } from './batch.js';
import { type ReservationHistory, reserve } from './reservation.js';
import { type SubscriptionHistory, subscribe } from './subscription.js';
import { runChains, type WorkflowHistory } from './workflow.js';

/** By id, steps and sleeps as the function names them. */
export type Steps = Readonly<
  Record<string, { readonly contract?: string; readonly payload?: object; readonly pivot?: boolean; readonly sleepMs?: number }>
>;

export interface CheckoutPlan {
  readonly answers: readonly Steps[];
  /** By the id of a step, another one that is named if it is refused. */
  readonly spares: Readonly<Record<string, Steps>>;
  readonly mood: 'follows its plan' | 'answers at random';
}

/** What the input of any function may have in addition to its plan. */
export interface DeclaringPlan {
  readonly limits?: { readonly policy: string; readonly deadlineMs?: number | undefined };
}

interface History {
  readonly payload: CheckoutPlan;
  readonly steps: Readonly<Record<string, { readonly refused?: { readonly code: string; readonly message: string } }>>;
}

type AnyHistory = History | WorkflowHistory | SubscriptionHistory | BatchHistory | ReservationHistory;

const MAX_RANDOM_STEPS = 5;

export function answerNext(body: string, random: SimRandom): Outcome {
  const parsed = JSON.parse(body) as AnyHistory & { readonly history?: AnyHistory };
  const history = parsed.history ?? parsed;
  if (isSubscription(history)) return subscribe(history, random);
  if (isReservation(history)) return reserve(history);
  if (isBatch(history)) return collect(history);
  if (usesJournal(history)) return runChains(history);
  return history.payload.mood === 'follows its plan' ? follow(history) : improvise(history, random);
}

/** A function declares the `limits` of its input. It sends them with every response, so the coordinator must ignore the later ones. */
export function withDeclaredLimits(outcome: Outcome, body: string): Outcome {
  if (outcome.kind !== 'pending' || outcome.named === undefined || !body.includes('"limits"')) return outcome;
  const parsed = JSON.parse(body) as { readonly payload: DeclaringPlan; readonly history?: { readonly payload: DeclaringPlan } };
  const { limits } = (parsed.history ?? parsed).payload;
  return { ...outcome, named: JSON.stringify({ ...(JSON.parse(outcome.named) as object), limits }) };
}

/** Only sagas under rules 2 are invited to send continuations. */
export function underRules2(outcome: Outcome): Outcome {
  if (outcome.kind !== 'pending' || outcome.named === undefined) return outcome;
  return { ...outcome, named: JSON.stringify({ wait: 'all', ...(JSON.parse(outcome.named) as object), rules: 2 }) };
}

/** None of the functions reads the results of steps, so the invited history needs no addition. */
export function continuationOf(history: string, random: SimRandom): string | undefined {
  const outcome = underRules2(answerNext(history, random));
  if (outcome.kind === 'unknown') return undefined;
  if (outcome.kind === 'pending') return outcome.named;
  const end = outcome.kind === 'rejected' ? { rejected: outcome.refusal } : { result: JSON.parse(outcome.result ?? 'null') as unknown };
  return JSON.stringify({ steps: {}, wait: 'any', end });
}

function isSubscription(history: AnyHistory): history is SubscriptionHistory {
  return history.payload.mood === 'subscribes';
}

function isReservation(history: AnyHistory): history is ReservationHistory {
  return history.payload.mood === 'reserves';
}

function isBatch(history: AnyHistory): history is BatchHistory {
  return history.payload.mood === 'collects';
}

function usesJournal(history: History | WorkflowHistory): history is WorkflowHistory {
  return history.payload.mood === 'runs chains';
}

function follow({ payload: { answers, spares }, steps }: History): Outcome {
  for (const named of answers) {
    for (const id of Object.keys(named)) {
      if (steps[id] === undefined) return name(named);
      if (steps[id].refused === undefined) continue;
      const spare = spares[id];
      const [spareId = ''] = Object.keys(spare ?? {});
      if (spare === undefined || steps[spareId]?.refused !== undefined) return { kind: 'rejected', refusal: steps[id].refused };
      if (steps[spareId] === undefined) return name(spare);
    }
  }
  return { kind: 'succeeded', result: '{"paid":true}' };
}

function improvise({ payload: { answers }, steps }: History, random: SimRandom): Outcome {
  const count = Object.keys(steps).length;
  const next = random.pick(['step', 'step', 'step', 'return', 'refuse'] as const);
  if (next === 'refuse') return { kind: 'rejected', refusal: { code: 'NO', message: 'it does not like this order' } };
  if (next === 'return' || count >= MAX_RANDOM_STEPS) return { kind: 'succeeded' };
  const [step] = Object.values(random.pick(answers));
  return name({ [`${random.pick(['a', 'b'])}${count}`]: { ...step } });
}

function name(steps: Steps): Outcome {
  return { kind: 'pending', named: JSON.stringify({ steps }) };
}
