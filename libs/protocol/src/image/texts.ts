/**
 * Keeps the payloads and results of a large saga out of its row (docs/design/storage.md#large-sagas). The row is rewritten after every
 * step, so with these texts in it, the cost of a saga would grow quadratically with its size. The row holds `{ "text": hash }` instead of
 * each text.
 */
import type { Definition } from '../model/definition.js';
import type { ProgressJson } from './progress.js';
import { sha256Hex } from './sha256.js';

/** A row of `transaction_text`, without its gid. */
export interface StoredText {
  /** The SHA-256 of `body`, as 64 hexadecimal digits. */
  readonly hash: string;
  readonly body: string;
}

/** The JSON of a column, and the texts that it refers to. */
export interface Column {
  readonly json: string;
  readonly texts: readonly StoredText[];
}

/** A snapshot of up to this many characters keeps its payloads and results inline, so that small sagas never use `transaction_text`. */
export const MAX_INLINE_IMAGE_CHARS = 16_384;
/** A reference has 75 characters, so moving a shorter text would gain nothing. */
const MAX_INLINE_TEXT_CHARS = 128;

/** The names of the fields that hold JSON text, at any depth of the definition and the progress. */
const TEXT_MEMBERS: ReadonlySet<string> = new Set(['payload', 'result', 'value', 'input']);
/** Matches a reference to a stored text. It cannot match inside a JSON string, because quotes are escaped there. */
const REFERENCE = /"(payload|result|value|input)":\{"text":"([0-9a-f]{64})"\}/g;
const REFERENCE_START = '{"text":"';

export const NO_TEXTS: readonly StoredText[] = [];

/**
 * Caches each saga's hashed texts by their JSON path, so that each text is hashed only once. The cache key is the endpoint object of the
 * saga function, which all states of one saga share.
 */
const hashed = new WeakMap<object, Map<string, StoredText>>();
/** Only large definitions are cached, because an entry outlives its key until the next full garbage collection. */
const definitionColumns = new WeakMap<Definition, Column>();

/** Serializes the `definition` column. Only sagas with a journal use references, because older nodes never drive such sagas. */
export function definitionTextOf(definition: Definition): string {
  return isLarge(definition) ? definitionColumnOf(definition).json : JSON.stringify(definition);
}

/** The texts that the column `definition` refers to. `json` is the content of that column. */
export function textsOfDefinition(definition: Definition, json: string): readonly StoredText[] {
  return json.includes(REFERENCE_START) && isLarge(definition) ? definitionColumnOf(definition).texts : NO_TEXTS;
}

function isLarge(definition: Definition): boolean {
  return Boolean(definition.code?.journal) && (definitionColumns.has(definition) || charsIn(definition) > MAX_INLINE_IMAGE_CHARS);
}

function definitionColumnOf(definition: Definition): Column {
  const column = definitionColumns.get(definition) ?? withReferences(definition, 'definition', definition);
  definitionColumns.set(definition, column);
  return column;
}

/** Returns a lower bound for the length of a value as JSON, without scanning or copying its strings. */
export function charsIn(value: unknown): number {
  if (typeof value === 'string') return value.length;
  if (typeof value !== 'object' || value === null) return 1;
  let chars = 0;
  if (Array.isArray(value)) for (const item of value) chars += charsIn(item);
  else for (const name in value) chars += charsIn((value as Record<string, unknown>)[name]);
  return chars;
}

/** Serializes the content of a column of this saga, with references in place of its long texts. */
export function withReferences(content: object, column: 'definition' | 'progress', definition: Definition): Column {
  const known = hashedTextsOf(definition);
  const texts: StoredText[] = [];
  const referring = mapTexts(content, column, (body, path) => {
    if (typeof body !== 'string' || body.length <= MAX_INLINE_TEXT_CHARS) return undefined;
    const before = known.get(path);
    const text = before?.body === body ? before : { hash: sha256Hex(body), body };
    known.set(path, text);
    texts.push(text);
    return { text: text.hash };
  });
  return { json: JSON.stringify(referring), texts };
}

function hashedTextsOf(definition: Definition): Map<string, StoredText> {
  const saga = definition.code?.endpoint ?? definition;
  const known = hashed.get(saga) ?? new Map<string, StoredText>();
  hashed.set(saga, known);
  return known;
}

/** Deep-copies a value, passing each field in `TEXT_MEMBERS` through `replace`. A field is kept if `replace` returns `undefined`. */
function mapTexts(value: unknown, path: string, replace: (member: unknown, path: string) => unknown): unknown {
  if (typeof value !== 'object' || value === null) return value;
  if (Array.isArray(value)) return value.map((item, index) => mapTexts(item, `${path}/${index}`, replace));
  const members = Object.entries(value).map(([name, member]) => {
    const replaced = TEXT_MEMBERS.has(name) ? replace(member, `${path}/${name}`) : undefined;
    return [name, replaced ?? mapTexts(member, `${path}/${name}`, replace)] as const;
  });
  return Object.fromEntries(members);
}

interface Columns {
  readonly definition: string;
  readonly progress: string;
}

/** The hashes of the texts that a row refers to. */
export function referencesIn({ definition, progress }: Columns): readonly string[] {
  if (!definition.includes(REFERENCE_START) && !progress.includes(REFERENCE_START)) return [];
  return [definition, progress].flatMap((json) => Array.from(json.matchAll(REFERENCE), ([, , hash = '']) => hash));
}

/** Replaces a row's references with empty objects. Lists use this, because they show no payloads or results and do not load them. */
export function withoutReferences<Row extends Columns>(row: Row): Row {
  const emptied = (json: string) => json.replace(REFERENCE, '"$1":"{}"');
  return referencesIn(row).length === 0 ? row : { ...row, definition: emptied(row.definition), progress: emptied(row.progress) };
}

/** Parses both columns and resolves their references. Throws if a referenced text is missing or a column is not valid JSON. */
export function readColumns(image: Columns & { readonly texts?: readonly StoredText[] }): {
  definition: Definition;
  progress: ProgressJson;
} {
  const parsed = {
    definition: JSON.parse(image.definition) as Definition,
    progress: image.progress === '' ? {} : (JSON.parse(image.progress) as ProgressJson),
  };
  if (referencesIn(image).length === 0) return parsed;
  const byHash = new Map(image.texts?.map((text) => [text.hash, text]));
  const known = new Map<string, StoredText>();
  const bodyOf = (member: unknown, path: string) => {
    const { text: hash } = Object(member) as { readonly text?: unknown };
    if (typeof hash !== 'string') return undefined;
    const text = byHash.get(hash);
    if (text === undefined) throw new Error(`the table transaction_text lacks the text ${hash}`);
    known.set(path, text);
    return text.body;
  };
  const definition = mapTexts(parsed.definition, 'definition', bodyOf) as Definition;
  const progress = mapTexts(parsed.progress, 'progress', bodyOf) as ProgressJson;
  hashed.set(definition.code?.endpoint ?? definition, known);
  return { definition, progress };
}
