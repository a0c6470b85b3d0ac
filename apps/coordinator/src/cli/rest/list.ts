/** Implements `assent list`, and the filters that it shares with `assent jobs begin`. */
import { durationInWords, EXTERNAL_OUTCOME_UNKNOWN } from '@assent/protocol';
import type { pageSchema } from '../../admin/search/search.feature.js';
import type { ResponseOf } from '../../rest/api/schemas.js';
import { parseDuration, type Terminal, UsageError } from '../command.js';
import { printNext, printTable } from '../table.js';
import { CoordinatorApi, type RestOptions } from './api.js';
import { noteExactTags, warnOfDoubtfulTag } from './exact-tags.js';

/** Options that the REST API takes unchanged, as parameters of the same name. */
const unchanged = [
  'status',
  'abortedBy',
  'attention',
  'participant',
  'code',
  'op',
  'cause',
  'function',
  'step',
  'recovery',
  'pattern',
  'name',
  'key',
  'tag',
  'parent',
  'saga',
  'signal',
  'lock',
  'createdBy',
  'from',
  'endedFrom',
  'endedTo',
] as const;

/** Which transactions `assent list` and `assent jobs begin` select. */
export type FilterOptions = Readonly<Partial<Record<(typeof unchanged)[number] | 'to' | 'olderThan', string>>>;

export interface ListOptions extends RestOptions, FilterOptions {
  readonly find?: string;
  readonly order?: string;
  readonly counts: boolean;
  readonly providerKeys?: true;
  readonly limit: number;
  readonly cursor?: string;
}

type Page = ResponseOf<typeof pageSchema>;
type Attention = Page['items'][number]['attention'][number];

const SEARCHED_AS =
  "as a business key or its prefix in any case, as a tag or its value, as a gid or its first 8 or more characters, as a trace id, and as the provider's key of an unknown outcome";

/** A search that has found nothing after a few seconds returns a cursor. */
export const NONE_YET = 'No match so far, but the search has not reached the end.';

/** Prints nothing unless all pages have arrived. A transaction has one line, because one known key rules out the bulk repair of all. */
async function printProviderKeys(terminal: Terminal, options: ListOptions, api: CoordinatorApi): Promise<void> {
  if (options.json || (options.find ?? options.cursor) !== undefined)
    throw new UsageError('--provider-keys cannot be combined with --json, --find or --cursor.');
  const filter = await filterOf({ attention: 'parked', code: EXTERNAL_OUTCOME_UNKNOWN, ...options }, api);
  const lines: string[] = [];
  let cursor: string | undefined;
  do {
    const { items, next } = (await api.get('/v1/transactions', { ...filter, counts: 'no', limit: '200', cursor })).body as Page;
    for (const { gid, key, attention } of items) {
      const keys = attention.flatMap(({ branch, op, providerKey }) => (providerKey === undefined ? [] : `${branch}/${op}=${providerKey}`));
      if (keys.length > 0) lines.push([gid, ...keys, JSON.stringify(key ?? '')].join(' '));
    }
    cursor = next ?? undefined;
  } while (cursor !== undefined);
  if (lines.length > 0) terminal.print(lines.join('\n'));
  terminal.complain(`Transactions with a provider's key: ${lines.length}`);
}

export async function list(terminal: Terminal, options: ListOptions): Promise<void> {
  const api = await CoordinatorApi.of(terminal, options);
  if (options.providerKeys) return printProviderKeys(terminal, options, api);
  const { find, tag, order, counts: withCounts, limit, cursor } = options;
  // A search text without a colon is more likely a key or a gid, whose spaces are forgiven.
  warnOfDoubtfulTag(terminal, tag ?? (find?.includes(':') ? find : undefined));
  const page = { find, order, ...(withCounts ? {} : { counts: 'no' }), limit: String(limit), cursor };
  const { body, json } = await api.get('/v1/transactions', { ...(await filterOf(options, api)), ...page });
  if (options.json) return terminal.print(json);
  const { items, next, counts, asOf } = body as Page;
  const rows = items.map((item) => {
    const { gid, name, pattern, status, key, root, createdAt, attention } = item;
    const why = shortAttention(attention) || intendedWait(item);
    return [
      gid,
      name,
      pattern,
      status,
      durationInWords(Date.parse(asOf) - Date.parse(createdAt)),
      [key, root?.key && `(child of ${root.key})`].filter(Boolean).join(' '),
      why,
    ];
  });
  printTable(terminal, ['GID', 'NAME', 'PATTERN', 'STATUS', 'AGE', 'KEY', 'ATTENTION'], rows, next ? NONE_YET : 'No transactions match.');
  if (rows.length === 0 && find !== undefined) terminal.print(`Searched for ${JSON.stringify(find)} ${SEARCHED_AS}.`);
  if ((tag ?? find) !== undefined) noteExactTags(terminal);
  if (rows.length === 0) await complainOfParticipant(terminal, options, api);
  // With the scope `newest`, the page can have more transactions than were counted.
  const all = counts === undefined ? '' : ` of ${counts.scope === 'newest' ? 'at least ' : ''}${Math.max(counts.matching, items.length)}`;
  printNext(terminal, `${items.length}${all}`, '--cursor', next);
}

/**
 * Warns if the participant filter names no known participant, which may explain an empty result. The search itself accepts any name,
 * because old transactions can refer to former names.
 */
export async function complainOfParticipant(terminal: Terminal, { participant }: FilterOptions, api: CoordinatorApi): Promise<void> {
  if (participant === undefined) return;
  // Services may not list the participants.
  const known = await api.get('/v1/participants').catch(() => null);
  if (known === null) return;
  const names = (known.body as { readonly items: readonly { readonly name: string }[] }).items.map(({ name }) => name);
  if (!names.includes(participant)) terminal.complain(`No participant has the name "${participant}". There are: ${names.join(', ')}`);
}

/** The parameters of `GET /v1/transactions`; `undefined` for those that are not given. Throws `UsageError`. */
export async function filterOf(options: FilterOptions, api: CoordinatorApi): Promise<Readonly<Record<string, string | undefined>>> {
  const { olderThan, to } = options;
  if (olderThan !== undefined && to !== undefined) throw new UsageError('Use either --older-than or --to.');
  const before = olderThan === undefined ? to : new Date((await databaseTimeMs(api)) - parseDuration(olderThan)).toISOString();
  return { ...Object.fromEntries(unchanged.map((name) => [name, options[name]])), to: before };
}

/** Returns the database time, because this computer's clock may be wrong. */
export async function databaseTimeMs(api: CoordinatorApi): Promise<number> {
  const { body } = await api.get('/v1/transactions', { limit: '1', counts: 'no' });
  return Date.parse((body as { readonly asOf: string }).asOf);
}

function intendedWait({ lock, waitsFor: [wait] = [] }: Page['items'][number]): string {
  if (lock?.state === 'waiting') return `(waits for lock ${lock.name})`;
  return wait === undefined ? '' : `(waits for ${wait.tcc ? 'try' : wait.kind} ${wait.name ?? wait.id})`;
}

/** Summarizes why a transaction needs attention, as in `parked payment INSUFFICIENT_FUNDS, 2 more`. It leaves out no provider's key. */
function shortAttention(rows: readonly Attention[]): string {
  const shown = rows.filter(({ providerKey }, place) => place === 0 || providerKey !== undefined);
  const more = rows.length - shown.length;
  return [...shown.map(attentionInWords), ...(more === 0 ? [] : [`${more} more`])].join(', ');
}

function attentionInWords(row: Attention): string {
  const codes = new Set([row.code, row.errorCode]);
  const atProvider = row.providerKey === undefined ? [] : [row.op, row.providerKey];
  return [row.kind, row.function ?? row.participant, row.step, ...codes, ...atProvider].filter(Boolean).join(' ');
}
