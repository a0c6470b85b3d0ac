/** Reads an argument that holds JSON, and names the usual reasons why one does not. */
import { firstUnsafeNumber } from '@assent/protocol';
import { UsageError } from './command.js';

const STRINGS = /"(?:[^"\\]|\\.)*"/g;

/** What a text without the content of its strings may contain, and what to do about it. The first match counts. */
const CAUSES: readonly (readonly [RegExp, string])[] = [
  [/(?<!:)\/\/|\/\*/, 'Remove its comment.'],
  [/,\s*[}\]]/, 'Remove the comma after the last item.'],
  [/[“”„‘’]/, 'Replace its typographic quotes with plain ones.'],
  [/^'/, 'This shell has kept the single quotes. Put it in double quotes, and write those inside it as \\".'],
  [/'/, 'Put its names and strings in double quotes.'],
  // The shell has removed the double quotes, or has split the argument.
  [/^[^"]*$/, `Put it in single quotes: '{ "amount": 1200 }'.`],
];

/** Throws `UsageError`. */
export function parseJsonArgument(given: string): unknown {
  // This also removes the byte order mark of a file that an editor on Windows has saved.
  const text = given.trim();
  let value: unknown;
  try {
    value = JSON.parse(text);
  } catch (error) {
    const outline = text.replaceAll(STRINGS, '""');
    const [, remedy = `${(error as Error).message}.`] = CAUSES.find(([pattern]) => pattern.test(outline)) ?? [];
    throw new UsageError(`${text.slice(0, 80)} is not JSON. ${remedy}`);
  }
  const unsafe = firstUnsafeNumber(text);
  if (unsafe !== null) throw new UsageError(`The number ${unsafe.slice(0, 80)} would be rounded (unsafe_number). Send it as a string.`);
  return value;
}
