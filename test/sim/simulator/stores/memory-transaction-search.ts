/** `TransactionSearch` over a `MemoryDatabase`. */
import {
  type AttentionCount,
  awaitsSignal,
  casesOf,
  type FoundTransaction,
  formsOf,
  isAbortedBy,
  isByTag,
  linksIn,
  MAX_LISTED_IMAGE,
  type Relative,
  type SearchCounts,
  type SearchFilter,
  type SearchPage,
  type SearchRequest,
  type SearchTerm,
  SHORTEST_GID_PREFIX,
  type StoredTransaction,
  type TransactionSearch,
  type WaitingCounts,
} from '@assent/engine';
import { type Attention, type Definition, normalTag, type Recovery, recoveryOf, type Status, valueOfTag } from '@assent/protocol';
import type { MemoryDatabase } from '@assent/testing/memory';

const MAX_GROUPS = 1_000;

export class MemoryTransactionSearch implements TransactionSearch {
  constructor(private readonly database: MemoryDatabase) {}

  async page({ filter, order, after, limit }: SearchRequest): Promise<SearchPage> {
    const newestFirst = this.found(filter);
    const ordered = order === 'newest' ? newestFirst : newestFirst.toReversed();
    const found = after === null ? ordered : ordered.slice(ordered.findIndex((row) => row.gid === after.gid) + 1);
    const shown = found.slice(0, limit);
    const last = shown.at(-1);
    const next =
      last === undefined || found.length <= limit
        ? null
        : { createdAtMs: keyTime(last, filter), gid: last.gid, ...(filter.term?.isKeyPrefix && { businessKey: last.businessKey ?? '' }) };
    return { items: shown.map((row) => this.shown(row)), next, asOfMs: this.database.nowMs() };
  }

  async count(filter: SearchFilter): Promise<SearchCounts> {
    const byStatus: Partial<Record<Status, number>> = {};
    for (const { status } of this.found(filter)) byStatus[status] = (byStatus[status] ?? 0) + 1;
    return { asOfMs: this.database.nowMs(), byStatus, scope: 'all', looked: this.database.transactions.size };
  }

  async attentionCounts(): Promise<readonly AttentionCount[]> {
    const groups = new Map<string, AttentionCount>();
    const rows = [...this.database.attention].flatMap(([gid, ofOne]) => ofOne.map((row) => ({ gid, ...row })));
    for (const row of rows.toSorted((a, b) => (a.gid < b.gid ? -1 : 1))) {
      const { gid, kind, participant, code, sinceMs, saga, step, errorCode, abortsAtMs = null } = row;
      const { op = null, cause = null } = kind === 'waiting' ? {} : row;
      const key = JSON.stringify([kind, participant, code, op, cause, saga, step, errorCode]);
      const known = groups.get(key);
      const deadlines = [known?.firstDeadlineMs ?? null, abortsAtMs].filter((atMs) => atMs !== null);
      groups.set(key, {
        ...{ kind, participant, code, op, cause, saga, step, errorCode },
        count: (known?.count ?? 0) + (known?.samples.includes(gid) ? 0 : 1),
        oldestMs: Math.min(known?.oldestMs ?? sinceMs, sinceMs),
        firstDeadlineMs: deadlines.length === 0 ? null : Math.min(...deadlines),
        samples: [...new Set([known?.samples[0] ?? gid, gid])],
      });
    }
    return [...groups.values()].toSorted((a, b) => b.count - a.count || a.oldestMs - b.oldestMs).slice(0, MAX_GROUPS);
  }

  async waitingCounts(): Promise<WaitingCounts> {
    const all = [...this.database.attention.values()].filter((rows) => rows.length > 0);
    const having = (recovery: Recovery) => all.filter((rows) => rows.some((row) => recoveryOf(row) === recovery)).length;
    return { all: all.length, manual: having('manual'), automatic: having('automatic') };
  }

  async attentionOf(gids: readonly string[]): Promise<ReadonlyMap<string, readonly Attention[]>> {
    const { attention } = this.database;
    return new Map(gids.flatMap((gid) => (attention.has(gid) ? [[gid, attention.get(gid)!] as const] : [])));
  }

  async relativesOf(gids: readonly string[]): Promise<ReadonlyMap<string, Relative>> {
    const rows = gids.flatMap((gid) => this.database.transactions.get(gid) ?? []);
    return new Map(
      rows.map(({ gid, businessKey, createdBy, definition, progress, finishedAtMs }) => {
        const parent = (JSON.parse(definition) as Definition).code?.parent?.gid ?? null;
        const mayBeRetrying = finishedAtMs === null && progress.includes('"is":"retrying"');
        return [gid, { gid, businessKey, createdBy, parent, ...linksIn(definition), mayBeRetrying }];
      }),
    );
  }

  private found(filter: SearchFilter): readonly StoredTransaction[] {
    return [...this.database.transactions.values()]
      .filter((row) => this.matches(row, filter) && isSuchSaga(row, filter) && hasSuchTags(row, filter))
      .toSorted((a, b) => newestFirst(a, b, filter));
  }

  private matches(row: StoredTransaction, filter: SearchFilter): boolean {
    const { statuses, pattern, name, businessKey, createdBy, createdFromMs, createdBeforeMs, endedFromMs, endedBeforeMs } = filter;
    return (
      (statuses.length === 0 || statuses.includes(row.status)) &&
      (filter.abortKinds.length === 0 || isAbortedBy(row, filter.abortKinds)) &&
      (pattern === null || row.pattern === pattern) &&
      (name === null || row.name === name) &&
      (businessKey === null || row.businessKey === businessKey) &&
      (createdBy === null || row.createdBy === createdBy) &&
      (createdFromMs === null || row.createdAtMs >= createdFromMs) &&
      (createdBeforeMs === null || row.createdAtMs < createdBeforeMs) &&
      (endedFromMs === null || (row.finishedAtMs !== null && row.finishedAtMs >= endedFromMs)) &&
      (endedBeforeMs === null || (row.finishedAtMs !== null && row.finishedAtMs < endedBeforeMs)) &&
      (filter.gids.length === 0 || filter.gids.includes(row.gid)) &&
      (filter.traceId === null || row.definition.includes(`"trace":"00-${filter.traceId}-`)) &&
      (filter.lock === null || (JSON.parse(row.definition) as Definition).lock?.name === filter.lock) &&
      (filter.term === null || isNamed(row, filter.term)) &&
      (filter.attention === null ? involves(row, filter) : this.rowsOf(row).some((one) => asksFor(one, filter)))
    );
  }

  private rowsOf({ gid }: StoredTransaction): readonly Attention[] {
    return this.database.attention.get(gid) ?? [];
  }

  private shown(row: StoredTransaction): FoundTransaction {
    const { flush, owner, dueAtMs, contentHash, ...found } = row;
    const attention = this.rowsOf(row);
    if (row.definition.length + row.progress.length <= MAX_LISTED_IMAGE) return { ...found, attention, branchesLeftOut: null };
    const { branches } = JSON.parse(row.definition) as Definition;
    return { ...found, definition: '', progress: '', attention, branchesLeftOut: branches.length };
  }
}

function isSuchSaga(row: StoredTransaction, { parent, saga, signal }: SearchFilter): boolean {
  if (parent === null && saga === null && signal === null) return true;
  const { code } = JSON.parse(row.definition) as Definition;
  return (
    code !== undefined &&
    (parent === null || code.parent?.gid === parent) &&
    (saga === null || ('contract' in code.endpoint && code.endpoint.contract === saga)) &&
    (signal === null || awaitsSignal(row, signal))
  );
}

function hasSuchTags(row: StoredTransaction, { tag, tagOrValue, exceptTagOrValue }: SearchFilter): boolean {
  if (tag === null && tagOrValue === null && exceptTagOrValue === null) return true;
  const { tags = [] } = JSON.parse(row.definition) as Definition;
  const texts = [...tags, ...tags.map(valueOfTag)];
  return (
    (tag === null || tags.includes(normalTag(tag))) &&
    (tagOrValue === null || texts.includes(normalTag(tagOrValue))) &&
    (exceptTagOrValue === null || !texts.includes(normalTag(exceptTagOrValue)))
  );
}

function asksFor(one: Attention, { attention, participant, errorCode, op, cause, recovery, stuckIn, step }: SearchFilter): boolean {
  return (
    (attention === 'any' || one.kind === attention) &&
    (participant === null || one.participant === participant) &&
    (errorCode === null || one.code === errorCode || one.errorCode === errorCode) &&
    (op === null || one.op === op) &&
    (cause === null || one.cause === cause || one.errorCode === cause) &&
    (stuckIn === null || one.saga === stuckIn) &&
    (step === null || one.step === step) &&
    (recovery === null || recoveryOf(one) === recovery)
  );
}

function isNamed({ gid, businessKey }: StoredTransaction, term: SearchTerm): boolean {
  const begins = (text: string) => gid === text || (text.length >= SHORTEST_GID_PREFIX && gid.startsWith(text));
  const key = [...(businessKey ?? '')];
  const forms = formsOf(term.businessKey).map((form) => [...form]);
  const wanted = forms.find((form) => form.every((character, at) => casesOf(character).includes(key[at] ?? '')));
  const hasPrefix = businessKey !== null && wanted !== undefined;
  const isWhole = (hasPrefix && key.length === wanted.length) || term.gids.some(begins);
  return term.isKeyPrefix ? hasPrefix && !isWhole : isWhole;
}

function involves(row: StoredTransaction, { participant, errorCode }: SearchFilter): boolean {
  if (errorCode !== null && !row.progress.includes(`"code":${JSON.stringify(errorCode)}`)) return false;
  if (participant === null) return true;
  const { branches } = JSON.parse(row.definition) as Definition;
  return branches.some(({ endpoint }) =>
    'contract' in endpoint
      ? endpoint.contract.startsWith(`${participant}.`)
      : Object.values(endpoint.urls).some((url) => new URL(url).host === participant),
  );
}

/** `attention` and named transactions are read in the order of their gid. */
function keyTime(row: StoredTransaction, filter: SearchFilter): number {
  const { attention, gids, term } = filter;
  return isByTag(filter) || (attention === null && gids.length === 0 && term === null) ? row.createdAtMs : 0;
}

function newestFirst(a: StoredTransaction, b: StoredTransaction, filter: SearchFilter): number {
  if (filter.term?.isKeyPrefix && filter.attention === null && a.businessKey !== b.businessKey)
    return Buffer.compare(Buffer.from(b.businessKey ?? ''), Buffer.from(a.businessKey ?? ''));
  return keyTime(b, filter) - keyTime(a, filter) || (a.gid < b.gid ? 1 : -1);
}
