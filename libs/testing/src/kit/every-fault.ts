/** Runs a scenario once without faults, and then once for every fault that can hit one of its calls (docs/testing.md#every-fault). */
import { types } from 'node:util';
import { checkOptions, listOf, required } from '@assent/protocol';
import { Aborts } from './aborts.js';
import { neverRanIn } from './call-log.js';
import { describe, describeAll } from './failed-runs.js';
import { aFunction, type Fault, type FaultKind, faultKind, kindsFor, OUTAGE_MS } from './faults.js';
import { type Run, Runs, type Stage, targetsIn } from './runs.js';
import type { Scenario, ScenarioReport } from './scenario.js';

/** The faults that are also injected as an outage. */
const LASTING: ReadonlySet<FaultKind> = new Set(['request_lost', 'response_lost', 'rolled_back']);
/** How many handlers a warning names. */
const MAX_NAMED = 8;

/** Throws an error that describes the failed runs, if there are any. */
export async function runUnderEveryFault(stage: Stage, scenario: Scenario<unknown>): Promise<ScenarioReport> {
  checkOptions('underEveryFault', scenario, {
    run: required(aFunction),
    check: required(aFunction),
    restart: aFunction,
    expectedErrors: { allowed: 'a regular expression', accepts: types.isRegExp },
    without: listOf(faultKind, 0),
    strict: { allowed: 'true or false', accepts: (value) => typeof value === 'boolean' },
  });
  const runs = new Runs(stage, scenario);
  const first = await runs.play();
  if (first.failure !== undefined)
    throw new Error(['The scenario fails without any fault.', describe(first), ...runs.warnings].join('\n\n'), { cause: first.failure });
  for (const fault of faultsFor(first, runs)) if (runs.allows(fault.kind)) await runs.play(fault);
  await new Aborts(runs, first).playAll();

  const failed = runs.all.filter(({ failure, doubt }) => failure !== undefined && doubt === undefined);
  if (failed.length > 0) {
    const parts = [`${failed.length} of ${runs.all.length} runs failed.`, ...describeAll(failed), ...runs.warnings];
    throw new Error(parts.join('\n\n'), { cause: failed[0]?.failure });
  }
  const warnings = [...runs.warnings, ...describeAll(runs.all.filter(({ failure }) => failure !== undefined))];
  if (scenario.strict === true && warnings.length > 0) throw new Error(['The strict scenario has warnings.', ...warnings].join('\n\n'));
  const logs = runs.all.map(({ calls }) => calls);
  const neverRan = neverRanIn(logs, stage.services.handlers);
  const named = neverRan.slice(0, MAX_NAMED).join(', ') + (neverRan.length > MAX_NAMED ? ` and ${neverRan.length - MAX_NAMED} more` : '');
  const untested = neverRan.length === 0 ? [] : [`These handlers never ran in the scenario: ${named}.`];
  for (const warning of [...warnings, ...untested]) process.emitWarning(warning, 'AssentTestWarning');
  return { runs: runs.all.length, warnings, neverRan };
}

function faultsFor({ calls }: Run, runs: Runs): Fault[] {
  return targetsIn(calls).flatMap((logged) => {
    const faults = [...kindsFor(logged.call.op, logged.handler), 'restart' as const].map((kind) => runs.faultAt(kind, logged, calls));
    return [
      ...faults,
      ...faults.filter(({ kind }) => LASTING.has(kind)).map((fault) => ({ ...fault, forMs: OUTAGE_MS })),
      ...runs.providerFaultsAt(logged, calls),
    ];
  });
}
