/** Implements `assent recover`: begins a recovery, shows its progress, and lists the transactions that need a person. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { recoverySchema } from '../../admin/reconciliation/recovery/recovery.schema.js';
import type { ResponseOf } from '../../rest/api/schemas.js';
import { parseDuration, type Terminal, UsageError } from '../command.js';
import { printTable } from '../table.js';
import { type Answer, CoordinatorApi, type RestOptions } from './api.js';
import { databaseTimeMs } from './list.js';

export interface RecoverOptions extends RestOptions {
  readonly since?: string;
  readonly dryRun?: true;
  readonly reason?: string;
}

type Recovery = ResponseOf<typeof recoverySchema>;
type Listed = Recovery['firstListed'][number];

const POLL_MS = 250;
const PROGRESS_EVERY_MS = 2_000;
/** A recovery that shows no progress for this long is no longer followed. It exceeds the lease of a node that has died. */
const STALLED_AFTER_MS = 3_600_000;
/** The findings of earlier recoveries that are listed again until they are accepted. */
const LASTING = ['not_repeated', 'result_changed', 'left_paused'];
const LOST_CALL_ADVICE =
  'Accept a lost_call only if it must never be repeated. Otherwise deal with the other findings of its transaction, and run the ' +
  'command again before you resume it.';

export async function recover(terminal: Terminal, options: RecoverOptions): Promise<void> {
  const { dryRun, reason } = options;
  if (reason === undefined && !dryRun) throw new UsageError('Say why with --reason "...", or look first with --dry-run.');
  const api = await CoordinatorApi.of(terminal, options);
  const begun = await api.postOnce('/v1/recovery', { since: await sinceOf(api, options), dryRun, reason });
  const { approval } = begun.body as { readonly approval?: string };
  if (approval !== undefined) {
    if (options.json) terminal.print(begun.json);
    const next = 'The recovery then starts, and "assent recover --dry-run" waits for it and lists what is left.';
    throw new Error(`Nothing is repaired yet. A second person must run: assent approvals approve ${approval}\n${next}`);
  }
  const ended = await follow(terminal, api, begun.body as Recovery);
  const recovery = ended.body as Recovery;
  const listed = await listedBy(api, recovery);
  if (options.json) terminal.print(ended.json);
  else printReport(terminal, recovery, listed);
  const failures = failuresOf(recovery, listed);
  if (failures.length > 0) throw new Error(failures.join('\n'));
}

async function sinceOf(api: CoordinatorApi, { since }: RecoverOptions): Promise<string | undefined> {
  if (since === undefined || !/^\d+[a-z]+$/.test(since)) return since;
  return new Date((await databaseTimeMs(api)) - parseDuration(since)).toISOString();
}

async function follow(terminal: Terminal, api: CoordinatorApi, { id, since }: Recovery): Promise<Answer> {
  terminal.complain(`Comparing the transactions that are unfinished or have ended since ${since}.`);
  const goesOn = 'The recovery continues on a running coordinator. Run the command again to see what is left.';
  let shown = { text: '', atMs: performance.now() };
  while (performance.now() - shown.atMs < STALLED_AFTER_MS) {
    await sleep(POLL_MS);
    const answer = await api.get(`/v1/recovery/${id}`).catch((cause: Error) => {
      throw new Error(`${cause.message}\n${goesOn}`, { cause });
    });
    const { state, compared, repeated, resumed, listed } = answer.body as Recovery;
    if (state !== 'running') return answer;
    const text = `So far: ${compared} transactions compared, ${repeated} lost calls, ${resumed} resumed, ${listed} listed.`;
    if (text === shown.text || performance.now() - shown.atMs < PROGRESS_EVERY_MS) continue;
    terminal.complain(text);
    shown = { text, atMs: performance.now() };
  }
  throw new Error(`Recovery ${id} has shown no progress for an hour. ${goesOn}`);
}

/** Returns the branches that need a person, grouped by transaction. Those with a reservation come first, because they hold resources. */
async function listedBy(api: CoordinatorApi, { id, dryRun, firstListed }: Recovery): Promise<readonly Listed[]> {
  const lists = await Promise.all(LASTING.map((kind) => openFindings(api, { class: kind })));
  lists.push(dryRun ? firstListed : await openFindings(api, { run: id }));
  const listed = [...new Map(lists.flat().map((one) => [`${one.gid} ${one.branch}`, one])).values()];
  const isReserved = ({ detail }: Listed) => detail.startsWith('Reserved');
  const reserving = new Set(listed.filter(isReserved).map(({ gid }) => gid));
  const rankOf = (one: Listed) => `${reserving.has(one.gid) ? 0 : 1} ${one.gid} ${isReserved(one) ? 0 : 1}`;
  return listed.sort((a, b) => rankOf(a).localeCompare(rankOf(b), 'en'));
}

async function openFindings(api: CoordinatorApi, filter: Readonly<Record<string, string>>): Promise<readonly Listed[]> {
  const findings: Listed[] = [];
  let after: string | undefined;
  do {
    const { body } = await api.get('/v1/findings', { ...filter, state: 'open', limit: '100', after });
    const { items, next } = body as { readonly items: readonly Listed[]; readonly next: string | null };
    findings.push(...items);
    after = next ?? undefined;
  } while (after !== undefined);
  return findings;
}

function printReport(terminal: Terminal, recovery: Recovery, listed: readonly Listed[]): void {
  const { dryRun, compared, repeated, resumed, committed, firstRepeated, firstListed, skipped, resendSince } = recovery;
  const would = dryRun ? 'would be ' : '';
  terminal.print(`${counted(compared, 'transaction')} compared, ${counted(repeated, 'lost call')} ${would}repeated.`);
  if (dryRun) for (const { gid, participant, branch, op } of firstRepeated) terminal.print(`  ${gid}  ${participant}  ${branch}  ${op}`);
  if (dryRun && repeated > firstRepeated.length) terminal.print(`  and ${repeated - firstRepeated.length} more`);
  if (resumed + committed > 0) terminal.print(`${counted(resumed, 'held transaction')} ${would}resumed, and ${committed} committed.`);
  if (skipped.length > 0)
    terminal.print(`These participants take no part in reconciliation, and were not compared: ${skipped.join(', ')}.`);
  if (resendSince !== null) {
    terminal.print('The coordinator has lost commits. Unless you have done so, send this to each service with an outbox:');
    terminal.print(`POST /assent/outbox/resend { "since": "${resendSince}" }`);
  }
  if (listed.length === 0) return;
  const rows = listed.map((one) => [one.gid, one.participant, one.branch, one.class, one.detail]);
  terminal.print('');
  printTable(terminal, ['GID', 'PARTICIPANT', 'BRANCH', 'CLASS', 'DETAIL'], rows, '');
  if (dryRun && recovery.listed > firstListed.length) terminal.print(`and ${recovery.listed - firstListed.length} more`);
}

function failuresOf({ cause, problems, dryRun }: Recovery, listed: readonly Listed[]): readonly string[] {
  const failures = [...problems];
  if (cause !== undefined) failures.push(`The recovery stopped before its end (${cause}). Run the command again.`);
  if (listed.length === 0) return failures;
  const transactions = counted(new Set(listed.map(({ gid }) => gid)).size, 'listed transaction');
  const then = dryRun
    ? ''
    : ' Abort those that must not go on, and then resume all that are paused, because a pause also holds back a rollback.' +
      ' Accept the findings in the console or with POST /v1/findings/accept.';
  failures.push(`Check the ${transactions} in your services.${then}`);
  if (!dryRun && listed.some((one) => one.class === 'lost_call')) failures.push(LOST_CALL_ADVICE);
  return failures;
}

function counted(count: number, noun: string): string {
  return `${count} ${noun}${count === 1 ? '' : 's'}`;
}
