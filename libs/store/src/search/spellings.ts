/**
 * Finds the upper- and lower-case spellings of a text that occur as prefixes of business keys. The index on the keys is case-sensitive, and
 * a second index would slow down every write. So this does a skip scan of the existing index: each lookup either finds a spelling, or finds
 * another key and thereby rules out all spellings that sort before it. If the keys follow one convention, a few lookups suffice.
 */
import { casesOf, formsOf } from '@assent/engine';

/** Limits the work if keys have hundreds of spellings. Each spelling becomes a part of a UNION, of which SQLite allows 500. */
const MAX_LOOKUPS = 400;

/** Returns `text` and its other spellings that are a prefix of a key. `firstKeyFrom` returns the first key at or after its argument. */
export async function storedSpellingsOf(text: string, firstKeyFrom: FirstKeyFrom): Promise<readonly string[]> {
  const forms = formsOf(text);
  const found: string[] = [];
  for (const form of forms) found.push(...(await casesIn(form, MAX_LOOKUPS / forms.length, firstKeyFrom)));
  return [...new Set(found)];
}

type FirstKeyFrom = (from: string) => Promise<string | null>;

async function casesIn(text: string, maxLookups: number, firstKeyFrom: FirstKeyFrom): Promise<readonly string[]> {
  const choices = [...text].map((character) => casesOf(character).toSorted((a, b) => codeOf(a) - codeOf(b)));
  const found = new Set([text]);
  let from = choices.some((cases) => cases.length > 1) ? smallest(choices) : null;
  for (let lookups = 0; from !== null && lookups < maxLookups; lookups += 1) {
    const key = await firstKeyFrom(from);
    if (key === null) break;
    const characters = [...key];
    // MySQL and MariaDB compare a shorter key as if it were padded with spaces.
    const start = choices.map((_, at) => characters[at] ?? ' ');
    const mismatch = start.findIndex((character, at) => !choices[at]!.includes(character));
    if (mismatch < 0) found.add(start.join(''));
    from = spellingAfter(mismatch < 0 ? start : start.slice(0, mismatch + 1), choices);
  }
  return [...found];
}

/** For each character of the text, its upper- and lower-case variants in index order. */
type Choices = readonly (readonly string[])[];

/** The smallest spelling that sorts after everything that begins with `start`, or `null` if there is none. */
function spellingAfter(start: readonly string[], choices: Choices): string | null {
  for (let at = start.length - 1; at >= 0; at -= 1) {
    const greater = choices[at]!.find((character) => codeOf(character) > codeOf(start[at]!));
    if (greater !== undefined) return start.slice(0, at).join('') + greater + smallest(choices.slice(at + 1));
  }
  return null;
}

function smallest(choices: Choices): string {
  return choices.map(([first]) => first).join('');
}

function codeOf(character: string): number {
  return character.codePointAt(0)!;
}
