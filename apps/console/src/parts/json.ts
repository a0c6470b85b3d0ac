/** Formats and checks the JSON of payloads and results without parsing it, because `JSON.parse` would round long numbers. */

/** Matches Unicode bidirectional control characters, which are invisible and can make one value look like another. */
const DIRECTIONS = /[\u061c\u200e\u200f\u202a-\u202e\u2066-\u2069]/g;

const TOKENS = /"(?:[^"\\]|\\.)*"|[[\]{},:]|[^\s"[\]{},:]+/g;

/** Pretty-prints JSON, and makes bidirectional control characters visible as escapes such as `\u202e`. */
export function indentedJson(text: string): string {
  let depth = 0;
  let out = '';
  const line = () => `\n${'  '.repeat(depth)}`;
  let previous = '';
  for (const [token] of text.matchAll(TOKENS)) {
    // True right after an opening bracket, so that a closing bracket here would end an empty object or array.
    const isEmpty = previous === '[' || previous === '{';
    previous = token;
    if (token === ']' || token === '}') {
      depth -= 1;
      out = isEmpty ? `${out.trimEnd()}${token}` : `${out}${line()}${token}`;
    } else if (token === '[' || token === '{') {
      depth += 1;
      out += token + line();
    } else out += { ',': `,${line()}`, ':': ': ' }[token] ?? token;
  }
  return withVisibleDirections(out);
}

/** Replaces bidirectional control characters with their escapes. */
export function withVisibleDirections(text: string): string {
  return text.replaceAll(DIRECTIONS, (mark) => `\\u${mark.charCodeAt(0).toString(16).padStart(4, '0')}`);
}

/** Returns the source text of the first number in valid JSON that `JSON.parse` would round, or `undefined` if there is none. */
export function roundedNumber(text: string): string | undefined {
  return text.match(TOKENS)?.find((token) => /^[-\d]/.test(token) && digitsOf(token) !== digitsOf(String(Number(token))));
}

/** Returns the significant digits of a number, so that `1.50` and `15e-1` give the same result. */
const digitsOf = (number: string) => number.replaceAll(/e.*|\D/gi, '').replaceAll(/^0+|0+$/g, '');
