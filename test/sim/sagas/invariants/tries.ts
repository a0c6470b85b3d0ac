/**
 * Judges generated programs in which steps have become tries. Such a program must end like its twin with steps: it confirms what the twin
 * keeps, and cancels what the twin compensates. `Reservations` checks the order of the calls.
 */
import { SimRandom } from '../../simulator/kernel/index.js';
import { programOf } from './generator.js';
import type { Invariants } from './invariants.js';
import { allOf, type Part, type Program, SPAN, type Step } from './programs.js';
import { type Report, Run } from './run.js';
import type { Conditions } from './service.js';

const hasPivot = (part: Part) => allOf([part]).some((one) => one.kind === 'step' && one.mode === 'pivot');

/** Adds a first step, so that each program has something to reserve, and often a pivot with a later step. */
function twinOf(random: SimRandom): Program {
  const program = programOf(random);
  const step = (mode: Step['mode'], vias: readonly Step['via'][]): Step => {
    return { kind: 'step', via: random.pick(vias), mode, ticks: random.int(1, SPAN / 10), undoTicks: 0, undoFailures: 0 };
  };
  const pivot = { ...step('pivot', ['step', 'step', 'child']), isRefused: random.chance(0.25) };
  const ending = program.parts.some(hasPivot) || random.chance(0.4) ? [] : [pivot];
  const first = step('compensated', ['step', 'step', 'child']);
  return { ...program, parts: [first, ...program.parts, ...ending, step('compensated', ['step', 'run', 'child'])] };
}

/** After the pivot, only a child may reserve. A listener may still run then. */
function withTries(program: Program, random: SimRandom): Program {
  const pivotAt = program.parts.findIndex(hasPivot);
  const reserving = () => ({ confirmFailures: random.pick([0, 1, 3]) });
  const parts = program.parts.map((statement, index) => {
    const isEarly = pivotAt === -1 || (index <= pivotAt && statement.kind !== 'listener');
    const changed = (step: Step): Step => {
      const mayTry = step.via === 'child' || step.via === 'detached' || (isEarly && step.via === 'step' && step.mode === 'compensated');
      return mayTry && !step.isSeat && random.chance(0.8) ? { ...step, ...reserving() } : step;
    };
    return withSteps(statement, changed);
  });
  return { ...program, parts, rival: reserving() };
}

function withSteps(part: Part, changed: (step: Step) => Step): Part {
  if (part.kind === 'step') return changed(part);
  if ('parts' in part) return { ...part, parts: part.parts.map((inner) => withSteps(inner, changed)) };
  return 'step' in part && part.step !== undefined ? { ...part, step: changed(part.step) } : part;
}

/** The result of these runs depends on seconds, which a confirm takes. */
function isArbitrary({ books }: Report): boolean {
  return books.hasTie || books.hasBacklog || books.faults.length > 0;
}

export async function checkTries(totals: Invariants, seed: number): Promise<void> {
  const { build } = totals;
  const random = new SimRandom(seed).fork('tries');
  const twin = twinOf(random);
  const program = withTries(twin, random);
  const calm: Conditions = { coordinators: [build], services: [build] };
  const expected = await new Run(twin, calm).report();
  const check = async (name: string, trouble: Partial<Conditions>): Promise<Report> => {
    const report = await new Run(program, { ...calm, ...trouble }).report();
    const detail = faultOf(report, expected, totals);
    const story = () => [JSON.stringify(program), expected.outcome, report.outcome, ...report.trace].join('\n');
    if (detail !== undefined) totals.violations.push({ invariant: 'tries', detail: `${name}, ${detail}`, seed, story: story() });
    return report;
  };
  const { calls } = await check('undisturbed', {});
  const anyCall = () => random.int(1, calls);
  await check('with crashes', { error: { place: 'response', visit: anyCall() }, standIn: { build, afterCalls: anyCall() } });
}

function faultOf(report: Report, expected: Report, totals: Invariants): string | undefined {
  const { books, outcome } = report;
  for (const state of books.reservations.states) totals.count(`tries: ${state}`);
  const fault = books.faults.find(({ invariant }) => ['tries', 'race', 'end'].includes(invariant));
  if (fault !== undefined) return fault.detail;
  if (outcome === expected.outcome) totals.count('tries: the same result as with steps');
  else if (isArbitrary(report) || isArbitrary(expected)) totals.count('tries: another result, explained by timing');
  else return 'the result differs from that with steps';
  return undefined;
}
