/**
 * Judges generated programs that act on each signal. Whatever the timing, every accepted signal has its effect exactly once or is listed as
 * unread. Otherwise the program's simplest test, with one signal and no fault, must have logged a warning.
 */
import { SimRandom } from '../../simulator/kernel/index.js';
import type { Invariants } from './invariants.js';
import { type Program, type Race, type Serve, SPAN, type Step } from './programs.js';
import { type Report, Run } from './run.js';
import type { Conditions } from './service.js';

const STEP: Step = { kind: 'step', via: 'step', mode: 'irreversible', ticks: 1, undoTicks: 0, undoFailures: 0 };
const NAME = 'withdraw';

/** A race keeps its losers' steps and uses up their signals in each of these cases. */
function programOf(random: SimRandom): Program & { readonly serve: Serve } {
  const keeps = random.pick(['no compensation', 'option', 'pivot'] as const);
  const options: Race['options'] = { 'no compensation': { signals: 'consume' } as const, option: { losers: 'keep' } as const, pivot: {} }[
    keeps
  ];
  const serve: Serve = {
    kind: 'serve',
    name: NAME,
    step: { ...STEP, via: random.pick(['step', 'run']), mode: keeps === 'no compensation' ? 'irreversible' : 'compensated' },
    timer: { kind: 'sleepUntil', ticks: SPAN / 2 },
    place: random.pick(['in the arm', 'after a value', 'after an inner race', 'after the race']),
    options,
  };
  const pivot = keeps === 'pivot' ? [{ ...STEP, mode: 'pivot' } as const] : [];
  const times = Array.from({ length: random.int(1, 4) }, () => random.int(SPAN / 4, (3 * SPAN) / 4));
  return {
    serve,
    parts: [{ kind: 'sequence', parts: [...pivot, { kind: random.pick(['sequence', 'twice']), parts: [serve] }] }],
    signals: times.sort((one, other) => one - other).map((at) => ({ name: NAME, at })),
    rounds: random.pick([1, 2]),
    schema: 'none',
    isDated: false,
    onExhausted: 'park',
    isEmbedded: random.chance(0.5),
  };
}

function wrongEffectIn({ signals }: Program, { books, read }: Report): string | undefined {
  const countOf = (n: number) => books.effects.filter(({ work }) => work.path.endsWith(`.for${n}`)).length;
  const wrong = [...signals.keys()].find((n) => countOf(n) !== (read.includes(n) ? 1 : 0));
  return wrong === undefined ? undefined : `signal ${wrong} has had its effect ${countOf(wrong)} times`;
}

export async function checkEffects(totals: Invariants, seed: number): Promise<void> {
  const random = new SimRandom(seed).fork('effects');
  const program = programOf(random);
  const conditions: Conditions = { coordinators: [totals.build], services: [totals.build], strict: 'off' };
  const simplest = await new Run({ ...program, signals: [{ name: NAME, at: 10 }] }, conditions).report();
  const outage = { from: random.int(SPAN / 4, SPAN / 2), to: random.int(SPAN / 2 + 1, SPAN) };
  const troubled = await new Run(program, { ...conditions, outage }).report();
  const [warning] = simplest.warnings;
  const wrong = wrongEffectIn(program, troubled);
  totals.count(`effects: ${wrong === undefined ? 'right' : 'wrong'}, ${warning === undefined ? 'without' : 'with'} a warning`);
  const unwarned = warning === undefined ? wrong : undefined;
  const falseAlarm = program.serve.place === 'after the race' ? warning : undefined;
  const detail = troubled.books.faults.find(({ invariant }) => invariant === 'end')?.detail ?? unwarned ?? falseAlarm;
  if (detail === undefined) return;
  const story = [JSON.stringify({ program, outage }), ...troubled.trace].join('\n');
  totals.violations.push({ invariant: 'effects', detail, seed, story });
}
