/** `npm run sim`: simulates a whole installation with faults, once per seed. Exits with 0 if no invariant was violated. */

import { Backends } from './backends.js';
import { type Figures, provenance, writeFigures } from './figures.js';
import { checkHandlers } from './handlers.js';
import { judgeSeal } from './judge-seal.js';
import { knownSeeds } from './known-seeds.js';
import { help, type Options, readOptions } from './options.js';
import { checkPrograms } from './sagas/campaign.js';
import { checkInvariants } from './sagas/invariants/campaign.js';
import { commandFor, shrink } from './shrink.js';
import { faultClasses, type Report, runSeed, type WorldOptions } from './simulator/index.js';
import { Totals } from './totals.js';
import { trafficOf, withSpecialSeeds } from './traffic.js';

const PROGRESS_EVERY_MS = 5_000;
const DEFAULT_PROGRAMS = 20_000;

function say(line: string): void {
  process.stdout.write(`${line}\n`);
}

process.on('unhandledRejection', (error) => {
  say(`Unhandled rejection: ${error instanceof Error ? (error.stack ?? error.message) : String(error)}`);
  process.exit(1);
});

/** Returns the exit code. */
export async function main(args: readonly string[]): Promise<number> {
  let options: Options;
  try {
    options = readOptions(args);
  } catch (error) {
    say(error instanceof Error ? error.message : String(error));
    return 2;
  }
  if (options.help || options.list) {
    say(options.help ? help : listOfFaults());
    return 0;
  }
  if (options.handlers !== null) return checkHandlers(options.from, options.handlers);
  if (options.programs !== null) return checkPrograms(options.from, options.programs, say);
  if (options.invariants !== null) return checkInvariants(options.from, options.invariants, say);
  const backends = await Backends.prepare();
  if (backends.sqlite === null) say('NOT COVERED: better-sqlite3 is not installed, so all seeds use the in-memory store');
  const exitCode = await campaign(options, backends);
  if (exitCode !== 0 || args.length > 0) return exitCode;
  return (await checkPrograms(1, DEFAULT_PROGRAMS, say)) || checkInvariants(1, DEFAULT_PROGRAMS, say);
}

async function campaign(options: Options, backends: Backends): Promise<number> {
  const totals = new Totals();
  const measured = options.figures ? provenance() : '';
  const startedMs = Date.now();
  const cpu = process.cpuUsage();
  let reportedMs = startedMs;
  for (const seed of seedsOf(options, () => (Date.now() - startedMs) / 60_000)) {
    const world = worldOf(seed, options, backends);
    const report = await runSeed(world);
    totals.add(report, backends.isOnSqlite(seed) ? 'sqlite' : 'maps');
    if (options.trace) for (const line of report.lines) say(line);
    if (options.seed !== null) say(`digest ${report.digest}`);
    if (report.findings.length > 0) {
      await printFailure(world, report);
      if (!options.keepGoing) break;
    }
    if (Date.now() - reportedMs > PROGRESS_EVERY_MS) {
      reportedMs = Date.now();
      process.stderr.write(`seed ${seed}: ${totals.seeds} run, ${totals.failed} failed\n`);
    }
  }
  const { user, system } = process.cpuUsage(cpu);
  const cpuSeconds = (user + system) / 1_000_000;
  return conclude(options, { totals, seconds: (Date.now() - startedMs) / 1_000, perCpuSecond: totals.seeds / cpuSeconds, measured });
}

function* seedsOf(options: Options, minutesPassed: () => number): Iterable<number> {
  if (options.seed === null) for (const { seed } of knownSeeds) yield seed;
  for (let index = 0; ; index += 1) {
    const isOver = options.minutes === null ? index >= options.seeds : minutesPassed() >= options.minutes;
    if (isOver) return;
    yield* options.seed === null ? withSpecialSeeds(options.from + index) : [options.seed];
  }
}

function worldOf(seed: number, { without, transactions, troubleMs, trace }: Options, backends: Backends): WorldOptions {
  const traffic = trafficOf(seed);
  return { seed, traffic, without, transactions, troubleMs, journal: trace ? 'text' : 'digest', openBackend: backends.of(seed), judgeSeal };
}

async function printFailure(world: WorldOptions, report: Report): Promise<void> {
  say(`seed ${report.seed} violates an invariant:`);
  for (const { invariant, gid, detail, atMs } of report.findings)
    say(`  ${invariant} ${gid === '' ? '' : `${gid}: `}${detail} (at ${atMs.toFixed(1)} ms)`);
  const { options, report: smallest, runs } = await shrink({ ...world, journal: 'digest' }, report);
  const [first] = smallest.findings;
  say(`  smallest after ${runs} runs: ${first?.invariant} ${first?.gid} ${first?.detail}`);
  say(`  ${commandFor(options)}`);
}

function conclude(options: Options, figures: Figures): number {
  const { totals, seconds, perCpuSecond } = figures;
  const injected = [...totals.injected].map(([name, count]) => `${name} ${count}`).join(', ');
  say(`injected: ${injected}`);
  const reached = [...totals.reached].filter(([, count]) => count > 0);
  say(`marks reached: ${reached.map(([mark, count]) => `${mark} ${count}`).join(', ')}`);
  if (totals.unreached.length > 0) say(`marks not reached: ${totals.unreached.join(', ')}`);
  const hasNoFault = totals.faults === 0;
  if (hasNoFault) say('FAILED: no fault was injected');
  if (options.figures) writeFigures(figures);
  const failed = totals.failed + (hasNoFault ? 1 : 0);
  say(
    `${totals.seeds - totals.failed} passed, ${failed} failed: ${totals.transactions} transactions (${totals.committed} committed, ${totals.aborted} aborted, ` +
      `${totals.parked} parked), ${totals.faults} faults, ${totals.virtualHours.toFixed(1)} virtual hours, ${reached.length} of ${totals.reached.size} marks, ` +
      `${totals.sqliteSeeds} seeds on SQLite, ${seconds.toFixed(1)} s, ${perCpuSecond.toFixed(0)} seeds per second of a core`,
  );
  return failed === 0 ? 0 : 1;
}

function listOfFaults(): string {
  return Object.entries(faultClasses)
    .map(([name, { does }]) => `${name.padEnd(18)} ${does}`)
    .join('\n');
}
