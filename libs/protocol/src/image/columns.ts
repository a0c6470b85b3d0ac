/**
 * Serializes the columns `definition` and `progress`. Those of a long or large transaction are divided into pieces, of which only the
 * changed ones are serialized again. Joined, the pieces give the same text as `JSON.stringify`.
 */
import { withCommas } from '../json/json-text.js';
import type { Definition } from '../model/definition.js';
import { isLong, Memo } from '../model/memo.js';
import type { ProgressJson } from './progress.js';
import { charsIn, hasReferences, MAX_INLINE_IMAGE_CHARS, NO_TEXTS, type StoredText, withReferences } from './texts.js';

/** JSON, and the texts that it refers to. */
interface Encoded {
  readonly json: string;
  readonly texts: readonly StoredText[];
}

export interface Column extends Encoded {
  /** Absent if the column was serialized as a whole. */
  readonly parts?: Parts;
}

/** The JSON of a column, in order: its lists without their brackets, and the text between them. */
export type Parts = readonly (string | List<string>)[];

/** A list that grows with the transaction. `path` is its place in the row, such as `progress/times`. */
export interface List<Entry> {
  readonly path: string;
  readonly entries: readonly Entry[];
}

/** A member or an element of the object or array at `path`. */
class Piece {
  readonly chars: number;
  private plain: Encoded | undefined;
  private referring: Encoded | undefined;

  constructor(
    private readonly path: string,
    private readonly key: string | number,
    private readonly value: unknown,
  ) {
    this.chars = charsIn(value);
  }

  inline(): Encoded {
    this.plain ??= { json: this.jsonOf(this.value), texts: NO_TEXTS };
    return this.plain;
  }

  withReferences(definition: Definition): Encoded {
    if (this.referring !== undefined) return this.referring;
    const { value, texts } = withReferences(this.path, this.key, this.value, definition);
    this.referring = texts.length === 0 ? this.inline() : { json: this.jsonOf(value), texts };
    return this.referring;
  }

  private jsonOf(value: unknown): string {
    return typeof this.key === 'number' ? JSON.stringify(value) : `${JSON.stringify(this.key)}:${JSON.stringify(value)}`;
  }
}

/** An object or a list that is divided into pieces. `inner` is `null` for a list, and otherwise has the members that are divided too. */
interface Layout {
  readonly path: string;
  readonly pieces: Memo<[key: string | number, value: unknown], Piece>;
  readonly inner: ReadonlyMap<string, Layout> | null;
}

interface Shape {
  readonly [member: string]: Shape | 'list';
}

function layoutOf(path: string, shape: Shape | 'list'): Layout {
  const pieces = new Memo((key: string | number, value: unknown) => new Piece(path, key, value));
  if (shape === 'list') return { path, pieces, inner: null };
  return { path, pieces, inner: new Map(Object.entries(shape).map(([name, inner]) => [name, layoutOf(`${path}/${name}`, inner)])) };
}

const LAYOUTS = {
  definition: layoutOf('definition', { code: { notes: 'list', signals: 'list' }, branches: 'list' }),
  progress: layoutOf('progress', {
    horizon: 'list',
    journal: { ended: 'list', entries: 'list', entries6: 'list' },
    branches: 'list',
    times: 'list',
  }),
};

/** The content of a column, divided into pieces. */
class Outline {
  /** What `charsIn` returns for the whole content. */
  chars = 0;
  private readonly parts: (string | Piece | List<Piece>)[] = [];

  constructor(
    content: object,
    layout: Layout,
    private readonly definition: Definition,
  ) {
    this.add(content, layout);
  }

  serialize(longTexts: 'inline' | 'references'): Required<Column> {
    const texts: StoredText[] = [];
    const jsonOf = (piece: Piece) => {
      const encoded = longTexts === 'inline' ? piece.inline() : piece.withReferences(this.definition);
      for (const text of encoded.texts) texts.push(text);
      return encoded.json;
    };
    const parts = this.parts.map((part) => {
      if (typeof part === 'string') return part;
      return part instanceof Piece ? jsonOf(part) : { path: part.path, entries: part.entries.map(jsonOf) };
    });
    return { json: joinParts(parts, ({ entries }) => entries), texts, parts };
  }

  private add(content: object, layout: Layout): void {
    const isArray = Array.isArray(content);
    this.parts.push(isArray ? '[' : '{');
    if (layout.inner === null) this.addEntries(content, layout);
    else this.addMembers(content, layout);
    this.parts.push(isArray ? ']' : '}');
  }

  private addEntries(list: object, { path, pieces }: Layout): void {
    const pieceOf = pieces.of(this.definition);
    const entries = Array.isArray(list)
      ? list.map((value, at) => pieceOf(at, at, value))
      : Object.keys(list).map((name, at) => pieceOf(at, name, (list as Record<string, unknown>)[name]));
    for (const { chars } of entries) this.chars += chars;
    this.parts.push({ path, entries });
  }

  private addMembers(content: object, { pieces, inner }: Layout): void {
    const pieceOf = pieces.of(this.definition);
    let count = 0;
    for (const [name, value] of Object.entries(content)) {
      if (value === undefined) {
        this.chars += charsIn(value);
        continue;
      }
      if (count > 0) this.parts.push(',');
      const layout = inner?.get(name);
      if (layout === undefined) {
        const piece = pieceOf(count, name, value);
        this.chars += piece.chars;
        this.parts.push(piece);
      } else {
        this.parts.push(`"${name}":`);
        this.add(value as object, layout);
      }
      count += 1;
    }
  }
}

/** Returns the JSON of a column in which each list has the entries that `entriesOf` gives it. */
export function joinParts(parts: Parts, entriesOf: (list: List<string>) => readonly string[]): string {
  let json = '';
  for (const part of parts) json += typeof part === 'string' ? part : withCommas(entriesOf(part));
  return json;
}

/** Divides a column that has been parsed, and so has its references already. */
export function partsOf(content: object, column: keyof typeof LAYOUTS, definition: Definition): Parts {
  return new Outline(content, LAYOUTS[column], definition).serialize('inline').parts;
}

/** Only sagas with a journal use references. */
const definitionColumns = new Memo((definition: Definition) => {
  const outline = new Outline(definition, LAYOUTS.definition, definition);
  const isLarge = definition.code?.journal && outline.chars > MAX_INLINE_IMAGE_CHARS;
  return { column: outline.serialize(isLarge ? 'references' : 'inline'), chars: outline.chars };
});

function divided(definition: Definition): { readonly column: Column; readonly chars: number } {
  return definitionColumns.evenIfShort(definition)(0, definition);
}

export function definitionTextOf(definition: Definition): string {
  const isDivided = isLong(definition) || (definition.code?.journal && charsIn(definition) > MAX_INLINE_IMAGE_CHARS);
  return isDivided ? divided(definition).column.json : JSON.stringify(definition);
}

/** Completes the column `definition`. Its content `json` may have been loaded, and then need not be what this version would write. */
export function definitionColumnOf(definition: Definition, json: string): Column {
  if (!isLong(definition) && !(definition.code?.journal && hasReferences(json))) return { json, texts: NO_TEXTS };
  const { column } = divided(definition);
  return column.json === json ? column : { json, texts: hasReferences(json) ? column.texts : NO_TEXTS };
}

export function serializeProgress(progress: ProgressJson, definition: Definition): Column {
  const mayRefer = progress.journal !== undefined;
  if (!isLong(definition) && !(mayRefer && charsIn(definition) + charsIn(progress) > MAX_INLINE_IMAGE_CHARS))
    return { json: JSON.stringify(progress), texts: NO_TEXTS };
  const outline = new Outline(progress, LAYOUTS.progress, definition);
  const isLarge = mayRefer && divided(definition).chars + outline.chars > MAX_INLINE_IMAGE_CHARS;
  return outline.serialize(isLarge ? 'references' : 'inline');
}
