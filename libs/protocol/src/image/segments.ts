/**
 * Keeps the row of a growing transaction small (docs/design/storage.md#segments). Runs of entries move from the lists in its columns to
 * `transaction_text`, where each is written once. The store puts them back on every read, so the state machine never sees a segment.
 */
import type { Definition, Endpoint } from '../model/definition.js';
import type { Image } from './image.js';
import type { ProgressJson } from './progress.js';
import { sha256Hex } from './sha256.js';
import type { StoredText } from './texts.js';

type Columns = Pick<Image, 'definition' | 'progress'>;

/** The first character of a segment's hash. It sorts after the hexadecimal hashes of other texts. */
export const SEGMENT_MARK = 's';
/** Below these sizes of a definition, a second query for each load would cost more than the segments save. */
const [MIN_CHARS, MIN_ENTRIES] = [8_192, 8];
/** The entries per segment, which give each about 2 kB. With longer runs the row holds more entries, with shorter ones more references. */
const [DEFINED_RUN, OUTCOME_RUN, SHORT_RUN] = [8, 16, 32];
/** An entry of this length ends its segment. */
const LONG_ENTRY_CHARS = 2_048;

/** Outcomes that may still change, or that a search by error code must find in the row. */
const UNSETTLED = /"code":"|"is":"(?:open|pending)"/;
/** Neither pattern can match inside a JSON string, because quotes are escaped there. */
const REFERENCE = /(?:"#\d+":)?\{"segment":"(s[0-9a-f]{31})"\}/g;
const SUMMARY = /,?\{"segmented":\[.*?\],"chars":(\d+),"count":(\d+)\}/s;

export function isSegment({ hash }: StoredText): boolean {
  return hash.startsWith(SEGMENT_MARK);
}

export function isWorthSegments({ branches, code }: Definition, text: string): boolean {
  return text.length > MIN_CHARS && branches.length + (code?.notes.length ?? 0) >= MIN_ENTRIES;
}

/**
 * Replaces runs of entries with references, and adds their segments to `texts`. `stored` are the texts that the store has. Only a write in
 * which the definition has `grown` makes new segments of progress, which limits the number of outdated ones.
 */
export function segmented(image: Image, stored: readonly StoredText[], write: 'grown' | 'same'): Image {
  const segments = new Segments(stored);
  const definition = JSON.parse(image.definition) as Definition;
  const { code, branches } = definition;
  const defined = (entries: readonly unknown[]) => segments.ofList(entries, DEFINED_RUN, () => true);
  // As a branch, the summary is invalid. A node of an older version therefore fails to load the row, instead of misreading it.
  const summary = { segmented: searchTermsOf(definition), chars: image.definition.length + image.progress.length, count: branches.length };
  const shortCode = code && { ...code, notes: defined(code.notes), signals: code.signals && defined(code.signals) };
  const mayAdd = (body: string) => write === 'grown' && !UNSETTLED.test(body);
  const short = {
    ...image,
    definition: JSON.stringify({ ...definition, code: shortCode, branches: [...defined(branches), summary] }),
    progress: image.progress && JSON.stringify(shortProgress(JSON.parse(image.progress) as ProgressJson, segments, mayAdd)),
    texts: [...(image.texts ?? []), ...segments.used],
  };
  return segments.used.length === 0 ? image : short;
}

type MayAdd = (body: string) => boolean;

function shortProgress(progress: ProgressJson, segments: Segments, mayAdd: MayAdd): object {
  const { horizon, journal, branches, times } = progress;
  const short = (entries: readonly unknown[] | undefined) => entries && segments.ofList(entries, SHORT_RUN, mayAdd);
  return {
    ...progress,
    horizon: short(horizon),
    journal: journal && { ...journal, ended: short(journal.ended), entries: short(journal.entries), entries6: short(journal.entries6) },
    branches: branches && segments.ofMembers(branches, OUTCOME_RUN, mayAdd),
    times: short(times),
  };
}

/** What searches look for in the text of a definition, once each: participants, awaited signals, and links to other sagas. */
function searchTermsOf({ branches, code }: Definition): readonly unknown[] {
  const terms = [
    ...branches.flatMap(({ endpoint, child, successor }) => [...participantsOf(endpoint), { child: child && '', successor }]),
    ...(code?.notes ?? []).map(({ signal }) => ({ signal })),
  ];
  return [...new Map(terms.map((term) => [JSON.stringify(term), term])).values()];
}

function participantsOf(endpoint: Endpoint): readonly object[] {
  if ('contract' in endpoint) return [{ contract: endpoint.contract.replace(/\..*/, '.') }];
  return Object.values(endpoint.urls).map((url) => ({ url: /^\w+:\/\/[^/]*\//.exec(url)?.[0] }));
}

class Segments {
  readonly used: StoredText[] = [];
  private readonly stored: readonly StoredText[];

  constructor(texts: readonly StoredText[]) {
    this.stored = texts.filter(isSegment);
  }

  ofList(entries: readonly unknown[], length: number, mayAdd: MayAdd): readonly unknown[] {
    const texts = entries.map((entry) => JSON.stringify(entry));
    return this.runsOf(texts, length, mayAdd).flatMap(({ from, to, segment }) => (segment ? [{ segment }] : entries.slice(from, to)));
  }

  /** A reference gets a name that no branch can have. */
  ofMembers(members: Readonly<Record<string, unknown>>, length: number, mayAdd: MayAdd): object {
    const entries = Object.entries(members);
    const texts = entries.map(([name, value]) => `${JSON.stringify(name)}:${JSON.stringify(value)}`);
    const runs = this.runsOf(texts, length, mayAdd);
    return Object.fromEntries(
      runs.flatMap(({ from, to, segment }): typeof entries => (segment ? [[`#${from}`, { segment }]] : entries.slice(from, to))),
    );
  }

  /** Divides entries into runs. The last run is incomplete, and stays in the row. */
  private runsOf(texts: readonly string[], length: number, mayAdd: MayAdd) {
    const runs: { from: number; to: number; segment?: string | undefined }[] = [];
    let from = 0;
    for (let to = 1; to <= texts.length; to += 1) {
      if (to % length !== 0 && texts[to - 1]!.length < LONG_ENTRY_CHARS) continue;
      runs.push({ from, to, segment: this.hashOf(texts.slice(from, to).join(), mayAdd) });
      from = to;
    }
    return [...runs, { from, to: texts.length, segment: undefined }];
  }

  private hashOf(body: string, mayAdd: MayAdd): string | undefined {
    const known = this.stored.find((text) => text.body === body);
    if (known === undefined && !mayAdd(body)) return undefined;
    const text = known ?? { hash: SEGMENT_MARK + sha256Hex(body).slice(0, 31), body };
    this.used.push(text);
    return text.hash;
  }
}

/** For a row with segments, the length of its complete columns and the number of its branches. Otherwise `null`. */
export function segmentedSizeOf({ definition }: Pick<Image, 'definition'>): { readonly chars: number; readonly branches: number } | null {
  const found = definition.includes('{"segmented":[') ? SUMMARY.exec(definition) : null;
  return found && { chars: Number(found[1]), branches: Number(found[2]) };
}

/** Puts the segments back into a row. If one is missing, the row is returned unchanged, and cannot be loaded. */
export function withSegments<Row extends Columns>(row: Row, texts: readonly StoredText[]): Row {
  if (segmentedSizeOf(row) === null) return row;
  const bodies = new Map(texts.map(({ hash, body }) => [hash, body]));
  const joined = (json: string) => json.replace(REFERENCE, (reference, hash: string) => bodies.get(hash) ?? reference);
  const columns = { definition: joined(row.definition.replace(SUMMARY, '')), progress: joined(row.progress) };
  return Object.values(columns).some((json) => json.includes('{"segment":"')) ? row : { ...row, ...columns };
}
