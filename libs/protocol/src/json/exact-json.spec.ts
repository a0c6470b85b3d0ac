import { ExactJson, parsedValueOf, readExactly, readLeniently, writeFiniteJson, writeJson } from './exact-json.js';

describe('readExactly', () => {
  const textOf = (length: number) => `{"note":"${'x'.repeat(length - '{"note":""}'.length)}"}`;
  const manyObjects = JSON.stringify(Array.from({ length: 20_000 }, () => ({})));

  it('parses a value of up to 1,024 characters', () => {
    expect(readExactly(textOf(1_024))).toEqual(JSON.parse(textOf(1_024)));
  });

  it.each([
    ['one character longer', textOf(1_025)],
    ['made of many empty objects', manyObjects],
    ['a long string with replacement patterns', JSON.stringify('$& $1 "ü" '.repeat(200))],
    ['short, but changed by a round trip', '{"id":9007199254740993}'],
  ])('keeps a value as text that is %s, and writes it unchanged', (_what, text) => {
    const value = readExactly(text);
    expect(value).toStrictEqual(new ExactJson(text));
    expect(writeJson({ value }, 'mark-')).toBe(`{"value":${text}}`);
    expect(parsedValueOf(value)).toEqual(JSON.parse(text));
  });

  it('does not take a long text for JSON', () => {
    const text = `{${'x'.repeat(2_000)}`;
    expect(() => readExactly(text)).toThrow(SyntaxError);
    expect(readLeniently(text)).toBe(text);
  });
});

describe('writeFiniteJson', () => {
  it.each([{ left: null, lines: {} }, [], 'null', { at: new Date(0), until: null }])('writes %j as JSON.stringify does', (value) => {
    expect(writeFiniteJson(value)).toBe(JSON.stringify(value));
  });

  it.each([
    [{ left: Number.NaN }, '"left" is NaN'],
    [{ lines: new Map([['tea', 1]]) }, '"lines" is of type Map'],
    [{ skus: new Set(['tea']) }, '"skus" is of type Set'],
    [{ seat: Promise.resolve('12A') }, '"seat" is of type Promise'],
    [{ cause: new Error('sold out') }, '"cause" is of type Error'],
    [{ at: new Date('soon') }, '"at" is an invalid date'],
    [{ rows: [{ sku: 'tea' }].values() }, '"rows" is of type Array Iterator'],
    [{ query: new URLSearchParams('a=1') }, '"query" is of type URLSearchParams'],
    [{ image: new ArrayBuffer(8) }, '"image" is of type ArrayBuffer'],
  ])('refuses a value that JSON.stringify would lose', (value, message) => {
    expect(() => writeFiniteJson(value)).toThrow(message);
  });
});
