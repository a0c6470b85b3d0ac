/** `assent check`: calls a running service as the coordinator would, and prints which rules of a participant it breaks. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { setTimeout as delay } from 'node:timers/promises';
import { isLegalId, participantOfContract } from '@assent/protocol';
import { withoutQuotes } from '@assent/runtime/environment';
import { BranchCaller, type CheckResult, runChecks, TestedContract } from '@assent/testing';
import { isObject, participantKeyProblem } from '@assent/transport';
import { readKeysFile } from '../calling/participant-keys.js';
import { readAddress } from '../configuration/index.js';
import { KEYS_FILE, keyVariableOf, type Terminal, UsageError } from './command.js';
import { parseJsonArgument } from './json-argument.js';
import { refuseUnknownVariables } from './rest/api.js';

export interface CheckOptions {
  /** The payload as JSON. `{{n}}` is replaced by a different number for each branch. */
  readonly payload: string;
  /** A payload, as JSON, that the service rejects. */
  readonly refused?: string;
  /** A URL that returns, as JSON, the data that a branch changes. */
  readonly observe?: string;
  /** Shell command that restarts the service. */
  readonly restart?: string;
  readonly key?: string;
  readonly compensate?: 'none';
  readonly json?: true;
}

/** Throws `UsageError` for wrong arguments, and another error if the service breaks a rule or cannot be checked. */
export async function checkParticipant(terminal: Terminal, urlText: string, contract: string, options: CheckOptions): Promise<void> {
  const { json = false, observe, restart } = options;
  const url = baseUrlIn(urlText);
  requireContract(contract);
  const tested = await TestedContract.open({
    caller: new BranchCaller(url, await keyFor(contract, options.key, terminal)),
    contract,
    payload: payloadsFrom(options.payload),
    refused: options.refused === undefined ? undefined : objectIn('--refused', options.refused),
    observe: observe === undefined ? undefined : () => readJson(observe),
    restart: restart === undefined ? undefined : () => restartBy(restart, url),
    compensate: options.compensate,
  });
  const results: CheckResult[] = [];
  for await (const result of runChecks(tested)) {
    results.push(result);
    if (!json) terminal.print(resultInWords(result));
  }
  const { passed, failed, skipped } = countsOf(results);
  if (json) terminal.print(JSON.stringify(reportOf(url, contract, results), null, 2));
  else terminal.print(`\n${passed} passed, ${failed} failed, ${skipped} skipped`);
  if (!json && observe === undefined) terminal.print('With --observe the checks also find effects that are there twice.');
  if (failed > 0) throw new Error(`${contract} breaks ${failed === 1 ? 'a rule' : `${failed} rules`}.`);
}

const words: Readonly<Record<CheckResult['outcome'], string>> = { passed: 'ok', failed: 'FAILED', skipped: 'skipped' };
const COLUMN = 9;

/** A result as text for people. */
function resultInWords(result: CheckResult): string {
  const line = `${words[result.outcome].padEnd(COLUMN)}${result.check.title}`;
  if (result.outcome === 'passed') return line;
  if (result.outcome === 'skipped') return `${line} (${result.because})`;
  const indent = ' '.repeat(COLUMN);
  return `${line}\n${indent}What is wrong:  ${result.fault}\n${indent}Why it matters: ${result.check.why}`;
}

function countsOf(results: readonly CheckResult[]): Record<CheckResult['outcome'], number> {
  const counts = { passed: 0, failed: 0, skipped: 0 };
  for (const { outcome } of results) counts[outcome] += 1;
  return counts;
}

/** All results for `--json`. */
function reportOf(url: string, contract: string, results: readonly CheckResult[]): object {
  return {
    url,
    contract,
    passed: results.every(({ outcome }) => outcome !== 'failed'),
    counts: countsOf(results),
    checks: results.map(({ check: { name, title, why }, ...result }) => ({ name, title, why, ...result })),
  };
}

function baseUrlIn(text: string): string {
  const address = readAddress(text);
  if ('value' in address && address.value.startsWith('http')) return address.value;
  throw new UsageError(`"${text}" is not the base URL of a service, such as http://localhost:4311.`);
}

function requireContract(text: string): void {
  if (isLegalId(text) && /^[^.]+\../.test(text)) return;
  throw new UsageError(`"${text}" is not a contract. Write the name of the participant, a dot and a name, such as hotel.room.`);
}

async function keyFor(contract: string, given: string | undefined, { environment }: Terminal): Promise<string> {
  const participant = participantOfContract(contract);
  const variable = keyVariableOf(participant);
  await refuseUnknownVariables(environment, ['ASSENT_KEYS_FILE']);
  const set = (name: string) => withoutQuotes(environment[name] ?? '') || undefined;
  const key = given ?? set(variable) ?? (await readKeysFile(set('ASSENT_KEYS_FILE') ?? KEYS_FILE)).get(participant);
  if (key === undefined) throw new UsageError(`The key of "${participant}" is missing. Pass --key, or set ${variable}.`);
  const problem = participantKeyProblem(key);
  if (problem !== null) throw new UsageError(`The key of "${participant}" is invalid. ${problem}`);
  return key;
}

/** Returns a function that creates a payload for each branch, replacing `{{n}}` with a different number each time. */
function payloadsFrom(template: string): () => object {
  let branches = 0;
  const next = () => objectIn('--payload', template.replaceAll('{{n}}', String(++branches)));
  // Reports an invalid payload before the first call.
  next();
  return next;
}

function objectIn(option: string, text: string): object {
  const value = parseJsonArgument(text);
  if (isObject(value)) return value;
  throw new UsageError(`${option} must be a JSON object, but is ${text}`);
}

const OBSERVE_TIMEOUT_MS = 10_000;

async function readJson(url: string): Promise<unknown> {
  const answer = await fetch(url, { signal: AbortSignal.timeout(OBSERVE_TIMEOUT_MS) }).catch((cause: unknown) => {
    throw new Error(`--observe ${url} does not respond.`, { cause });
  });
  const value: unknown = await answer.json().catch(() => undefined);
  if (answer.ok && value !== undefined) return value;
  throw new Error(`--observe ${url} answers ${answer.status}${answer.ok ? ' without JSON' : ''}.`);
}

const MAX_RESTART_MS = 60_000;
const POLL_MS = 100;

/** Runs a shell command that restarts the service, and waits until `url` answers. Throws if either fails. */
export async function restartBy(command: string, url: string): Promise<void> {
  const deadline = AbortSignal.timeout(MAX_RESTART_MS);
  // Use no pipes, because a service that the command starts in the background would keep them open.
  const shell = spawn(command, { shell: true, stdio: 'ignore', signal: deadline });
  const [code] = (await once(shell, 'exit').catch(() => [null])) as [number | null];
  if (deadline.aborted) throw new Error(`--restart did not end within a minute: ${command}`);
  if (code !== 0) throw new Error(`--restart failed with exit code ${code}: ${command}`);
  while (!(await answers(url))) {
    if (deadline.aborted) throw new Error(`${url} does not respond a minute after --restart.`);
    await delay(POLL_MS);
  }
}

async function answers(url: string): Promise<boolean> {
  try {
    await (await fetch(url, { signal: AbortSignal.timeout(MAX_RESTART_MS) })).body?.cancel();
    return true;
  } catch {
    return false;
  }
}
