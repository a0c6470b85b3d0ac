/** Runs a scenario once without faults, and then once for every fault that can hit one of its calls (docs/testing.md#every-fault). */
import { inspect, stripVTControlCharacters } from 'node:util';
import { errorOf } from '@assent/context';
import type { FakeCall } from '../fake/fake-branch.js';
import { type Fault, type FaultKind, kindsFor, matches } from './faults.js';
import type { EndedTransaction } from './reports.js';
import type { LoggedCall } from './services.js';
import { StuckError } from './virtual-clock.js';

/** A test scenario, which `underEveryFault` runs repeatedly with different faults. */
export interface Scenario<Result> {
  /** Resets the test data before each run. */
  before?(): unknown;
  /** Starts the transactions, usually by calling one of the application's services. It need not wait for them to finish. */
  run(): Result;
  /**
   * Verifies the data after all transactions have finished, and throws if it is wrong. An injected fault may abort a transaction, so the
   * check must accept both a commit and an abort.
   */
  check(ended: EndedScenario<Awaited<Result>>): unknown;
  /** The virtual time within which the transactions must finish, in milliseconds. The default is 30 days. */
  readonly withinMs?: number;
}

/** The outcome of one run of a test scenario, which `underEveryFault` runs repeatedly with different faults. */
export interface EndedScenario<Result> {
  /** What `run` returned. It is `undefined` if `run` threw. */
  readonly result: Result | undefined;
  /** What `run` threw, or `undefined`. */
  readonly error: unknown;
  /** All transactions in the order in which they started, with child sagas last. */
  readonly transactions: readonly [EndedTransaction, ...EndedTransaction[]];
}

/** The coordinator on which the scenario runs. */
export interface Stage {
  readonly log: readonly LoggedCall[];
  reset(): Promise<void>;
  inject(fault: Fault): void;
  settle(withinMs?: number): Promise<void>;
  transactions(): Promise<readonly EndedTransaction[]>;
}

interface Run {
  readonly fault: Fault | null;
  readonly calls: readonly LoggedCall[];
  /** Why the run failed, or `null` if it passed. */
  readonly failure: Error | null;
}

/** The faults that are also injected as a sustained outage, which outlasts the `standard` policy's deadline and so forces an abort. */
const LASTING: ReadonlySet<FaultKind> = new Set(['request_lost', 'response_lost', 'rolled_back']);
const OUTAGE_MS = 60_000;
/** The maximum number of call lines and error lines that the report shows for one run. */
const [MAX_CALL_LINES, MAX_ERROR_LINES] = [30, 12];

/** Runs the scenario under every fault and returns the number of runs. If any run fails, throws an error that describes the failures. */
export async function runUnderEveryFault<Result>(stage: Stage, scenario: Scenario<Result>): Promise<number> {
  const first = await play(stage, scenario, null);
  if (first.failure !== null) throw new Error(`The scenario fails without any fault.\n\n${describe(first)}`, { cause: first.failure });
  const runs = [first];
  for (const fault of faultsFor(first.calls)) runs.push(await play(stage, scenario, fault));
  const failed = runs.filter(({ failure }) => failure !== null);
  if (failed.length === 0) return runs.length;
  throw new Error([`${failed.length} of ${runs.length} runs failed.`, ...failed.map(describe)].join('\n\n'), { cause: failed[0]?.failure });
}

async function play<Result>(stage: Stage, scenario: Scenario<Result>, fault: Fault | null): Promise<Run> {
  await stage.reset();
  await scenario.before?.();
  const from = stage.log.length;
  if (fault !== null) stage.inject(fault);
  const failure = await runAndCheck(stage, scenario).then(() => null, errorOf);
  return { fault, calls: stage.log.slice(from), failure };
}

async function runAndCheck<Result>(stage: Stage, scenario: Scenario<Result>): Promise<void> {
  const from = stage.log.length;
  let result: Awaited<Result> | undefined;
  let error: unknown;
  try {
    result = await scenario.run();
  } catch (thrown) {
    if (thrown instanceof StuckError) throw thrown;
    error = thrown;
  }
  await stage.settle(scenario.withinMs);
  const [transaction, ...others] = await stage.transactions();
  if (transaction === undefined || (stage.log.length === from && error !== undefined)) {
    const threw = error === undefined ? '' : ` It threw ${String(errorOf(error))}`;
    throw new Error(`"run" did not make the coordinator call a branch.${threw}`, { cause: error });
  }
  await scenario.check({ result, error, transactions: [transaction, ...others] });
}

function faultsFor(log: readonly LoggedCall[]): Fault[] {
  const calls = log.map(({ call }) => call);
  return log.flatMap(({ call, handler }, index) => {
    if (isRepetition(call, calls)) return [];
    const { contract, op, branch } = call;
    const where = { contract, op, ...((op === 'run' || op === 'undo') && { step: branch }) };
    const skip = calls.slice(0, index).filter((earlier) => matches(where, earlier)).length;
    const faults = kindsFor(op, handler).map((kind) => ({ kind, ...where, ...(skip > 0 && { skip }) }));
    return [...faults, ...faults.filter(({ kind }) => LASTING.has(kind)).map((fault) => ({ ...fault, forMs: OUTAGE_MS }))];
  });
}

/** True for a poll or retry that is neither the first nor the last call of its operation. No faults are injected into such calls. */
function isRepetition(call: FakeCall, calls: readonly FakeCall[]): boolean {
  const isSame = ({ gid, branch, op }: FakeCall) => gid === call.gid && branch === call.branch && op === call.op;
  return call.op !== 'next' && calls.find(isSame) !== call && calls.findLast(isSame) !== call;
}

function describe({ fault, calls, failure }: Run): string {
  const lines: { readonly text: string; count: number }[] = [];
  for (const text of calls.map(describeCall)) {
    const last = lines.at(-1);
    if (last?.text === text) last.count += 1;
    else lines.push({ text, count: 1 });
  }
  const story = lines.map(({ text, count }) => `  ${text}${count > 1 ? ` (${count} times)` : ''}`);
  const message = stripVTControlCharacters(failure?.message ?? '')
    .split('\n')
    .filter((line) => line.trim() !== '');
  return [
    ...(fault === null ? [] : [`coordinator.inject(${inspect(fault, { breakLength: Number.POSITIVE_INFINITY })});`]),
    ...shortened(story, MAX_CALL_LINES),
    ...shortened(
      message.map((line) => `  > ${line}`),
      MAX_ERROR_LINES,
    ),
  ].join('\n');
}

function describeCall({ call: { contract, op, branch }, fault, response }: LoggedCall): string {
  const name = op === 'run' || op === 'undo' ? `${contract} ${op} "${branch}"` : `${contract} ${op}`;
  if (fault !== undefined || response === undefined) return `${name}: ${fault ?? 'no response'}`;
  const { status } = response;
  if (status === 202 || status === 425) return `${name}: ${op === 'next' ? 'continues' : 'pending'}`;
  return `${name}: ${status < 300 ? 'succeeded' : status === 409 ? 'rejected' : `failed with the status ${status}`}`;
}

function shortened(lines: readonly string[], max: number): readonly string[] {
  return lines.length <= max ? lines : [...lines.slice(0, max), `  (${lines.length - max} more lines)`];
}
