/** What must be reached, and whether it was. The ratios are of one run on one machine; absolute figures of two machines do not compare. */
import type { Figures } from '../figures.js';
import type { Bar } from './bar.js';
import { orderBars } from './order-bars.js';
import { recoveryBars } from './recovery-bars.js';
import { sizingBars } from './sizing-bars.js';

export interface Verdict {
  readonly what: string;
  readonly wanted: string;
  readonly measured: string;
  readonly outcome: 'met' | 'missed' | 'not measured';
}

const LEASE_S = 5;
const ratio = ([value]: readonly number[]) => value!.toFixed(2);
const seconds = ([value]: readonly number[]) => `${value!.toFixed(2)} s`;
const atLeast = (bar: number) => (values: readonly number[]) => values[0]! >= bar;
const atMost = (bar: number) => (values: readonly number[]) => values[0]! <= bar;

const coordinatorBars: readonly Bar[] = [
  {
    what: '2-step saga, wait for the outcome, 64 in flight, against direct calls',
    wanted: '≥ 0.25',
    figures: ['saga.64.ratio'],
    isMet: atLeast(0.25),
    show: ([value]) => value!.toFixed(3),
  },
  {
    what: 'sagas a second at one in flight, against the server of --target',
    wanted: '≥ 1.5',
    figures: ['target.1.assent_against_it'],
    isMet: atLeast(1.5),
    show: ratio,
  },
  {
    what: 'commits at the database per transaction at 64 in flight',
    wanted: '≤ 0.2, or flush p50 < 1 ms',
    figures: ['saga.64.commits_per_tx', 'saga.64.flush_p50_ms'],
    isMet: ([commits, flushMs]) => commits! <= 0.2 || flushMs! < 1,
    show: ([commits, flushMs]) => `${commits!.toFixed(3)}, ${flushMs!.toFixed(2)} ms`,
  },
  {
    what: 'orders at three times the capacity of the shop: slowest response, responses missing, commits against capacity, p50 ten seconds later',
    wanted: '≤ 6 s, 0, ≥ 0.8, ≤ 1.25 of before and none refused',
    figures: ['answer_max_ms', 'unanswered', 'committed_ratio', 'p50_after_ratio', 'refused_after'].map((part) => `order-overload.${part}`),
    isMet: ([slowestMs, unanswered, committed, after, refused]) =>
      slowestMs! <= 6_000 && unanswered === 0 && committed! >= 0.8 && after! <= 1.25 && refused === 0,
    show: ([slowestMs, unanswered, committed, after, refused]) =>
      `${(slowestMs! / 1_000).toFixed(2)} s, ${unanswered}, ${committed!.toFixed(2)}, ${after!.toFixed(2)} and ${refused} refused`,
  },
  {
    what: 'takeover after kill -9 of a node under load: all of its transactions moving again',
    wanted: `≤ 1.25 leases + 1 s (${1.25 * LEASE_S + 1} s)`,
    figures: ['takeover.killed_s'],
    isMet: atMost(1.25 * LEASE_S + 1),
    show: seconds,
  },
  {
    what: 'takeover of a paused node: all of its transactions moving again',
    wanted: `≤ 2.25 leases + 1 s (${2.25 * LEASE_S + 1} s)`,
    figures: ['takeover.paused_s'],
    isMet: atMost(2.25 * LEASE_S + 1),
    show: seconds,
  },
  {
    what: 'takeover of a node that is cut off from its database: all of its transactions moving again',
    wanted: `≤ 2.25 leases + 1 s (${2.25 * LEASE_S + 1} s)`,
    figures: ['takeover.cut-off_s'],
    isMet: atMost(2.25 * LEASE_S + 1),
    show: seconds,
  },
  {
    what: 'transactions at rest: growth of the memory of the node',
    wanted: '< 50 MB',
    figures: ['at-rest.memory_growth_mb', 'at-rest.rows'],
    isMet: ([growth]) => growth! < 50,
    show: ([growth, rows]) => `${growth!.toFixed(1)} MB with ${rows!.toLocaleString('en')}`,
  },
  {
    what: 'transactions at rest: time to claim a due one, against an otherwise empty store',
    wanted: 'flat (≤ 1.25)',
    figures: ['at-rest.claim_time_ratio', 'at-rest.rows'],
    isMet: atMost(1.25),
    show: ([value, rows]) => `${value!.toFixed(2)} with ${rows!.toLocaleString('en')}`,
  },
  {
    what: 'sagas as code that sleep: growth of the memory of the node; calls at one time, and repeated ones, when all wake together',
    wanted: '< 50 MB, ≤ 64, 0',
    figures: ['at-rest.asleep_memory_growth_mb', 'at-rest.woken_most_calls', 'at-rest.woken_repeated_calls', 'at-rest.asleep'],
    isMet: ([growth, most, repeated]) => growth! < 50 && most! <= 64 && repeated === 0,
    show: ([growth, most, repeated, asleep]) => `${growth!.toFixed(1)} MB, ${most}, ${repeated} with ${asleep!.toLocaleString('en')}`,
  },
  {
    what: 'CPU of coordinator and database per transaction with finished rows, against an empty store',
    wanted: '≤ 1.15',
    figures: ['growth.cpu_ratio', 'growth.rows'],
    isMet: atMost(1.15),
    show: ([value, rows]) => `${value!.toFixed(2)} with ${rows!.toLocaleString('en')}`,
  },
  {
    what: 'time per transaction with finished rows, against an empty store',
    wanted: '≤ 1.15',
    figures: ['growth.time_ratio', 'growth.rows'],
    isMet: atMost(1.15),
    show: ([value, rows]) => `${value!.toFixed(2)} with ${rows!.toLocaleString('en')}`,
  },
];

/** Of the scenario `checkout-by-pattern`. */
const patternBars: readonly Bar[] = [
  {
    what: 'sales of one product at one service (one hot row), 5 ms until the decision, 20 at once, by TCC, against XA',
    wanted: '≥ 2.5',
    figures: ['checkout-by-pattern.one_row.tcc_per_s', 'checkout-by-pattern.one_row.xa_per_s'],
    isMet: ([tcc, xa]) => tcc! >= 2.5 * xa!,
    show: ([tcc, xa]) => `${(tcc! / xa!).toFixed(2)} (${Math.round(tcc!)} against ${Math.round(xa!)} per second)`,
  },
  {
    what: 'row locks held by a prepared XA branch (p50), one checkout in flight',
    wanted: '< 20 ms',
    figures: ['checkout-by-pattern.50.1.xa.held_p50_ms'],
    isMet: ([heldMs]) => heldMs! < 20,
    show: ([heldMs]) => `${heldMs!.toFixed(1)} ms`,
  },
  {
    what: 'appending a message to the outbox, against the whole local order (p50)',
    wanted: '< 0.1',
    figures: ['checkout-by-pattern.append_share'],
    isMet: ([share]) => share! < 0.1,
    show: ([share]) => share!.toFixed(3),
  },
];

const embeddedBars: readonly Bar[] = [
  {
    what: 'embedded, 64 in flight, against separate',
    wanted: '≥ 1',
    figures: ['embedded.64.against_separate'],
    isMet: atLeast(1),
    show: ratio,
  },
  { what: 'memory that embedding adds, MB', wanted: '≤ 110', figures: ['embedded.added_mb'], isMet: atMost(110), show: ratio },
  { what: 'start time that embedding adds, ms', wanted: '≤ 1500', figures: ['embedded.added_start_ms'], isMet: atMost(1_500), show: ratio },
];

const brokerBars: readonly Bar[] = ['Kafka', 'RabbitMQ'].map((broker) => ({
  what: `outbox relay against the bare client of ${broker}`,
  wanted: '≥ 0.5',
  figures: [`brokers.${broker.toLowerCase()}.ratio`],
  isMet: atLeast(0.5),
  show: ratio,
}));

const mongoBars: readonly Bar[] = [1, 32].map((callers) => ({
  what: `a handler with one update on MongoDB against a bare transaction, ${callers} in flight`,
  wanted: '≥ 0.5',
  figures: [`mongodb.${callers}.ratio`],
  isMet: atLeast(0.5),
  show: ratio,
}));

export const bars: readonly Bar[] = [
  ...orderBars,
  ...coordinatorBars,
  ...sizingBars,
  ...embeddedBars,
  ...brokerBars,
  ...mongoBars,
  ...patternBars,
  ...recoveryBars,
];

/** A bar is judged when all of its figures were measured, and by nothing else. */
export function judge(figures: Figures): readonly Verdict[] {
  return bars.map(({ what, wanted, figures: names, isMet, show }) => {
    const values = names.map((name) => figures.value(name)).filter((value) => value !== null);
    if (values.length < names.length) return { what, wanted, measured: '', outcome: 'not measured' };
    return { what, wanted, measured: show(values), outcome: isMet(values) ? 'met' : 'missed' };
  });
}
