import { firstUnsafeNumber, harmfulContentIn, quoteUnsafeNumbers } from './json-text.js';

it.each([
  ['{"__proto__":{"admin":true}}', 'a key "__proto__"'],
  ['{"a":[{"\\u005f_proto__" : 1}]}', 'a key "__proto__"'],
  ['{"constructor":{"prototype":1}}', 'a key "constructor"'],
  ['{"a":"\\ud800"}', 'an unpaired surrogate'],
  ['{"a":"\ud800"}', 'an unpaired surrogate'],
  ['{"\\uDC00":1}', 'an unpaired surrogate'],
  // JSON.parse would keep only the second of two equal keys, but the text is passed on.
  ['{"a":{"prototype":1},"a":2}', 'a key "prototype"'],
  ['{"a":"__proto__","b":["constructor"],"c":"prototype\\":1"}', null],
  ['{"a":"\\ud83d\\ude00 \\\\ud800","n":9007199254740993}', null],
])('In %s there is %j', (text, harm) => expect(harmfulContentIn(text)).toBe(harm));

describe('the search for unsafe numbers', () => {
  const around = (literal: string) => `{"a \\\\":[true,-1.5,"\\": 1e999",\n${literal}],"b":false}`;

  it.each(['9007199254740993', '-9007199254740993', '0.12345678901234567891', '1e999', '-1.5E-999'])('finds %s', (literal) => {
    expect(firstUnsafeNumber(literal)).toBe(literal);
    expect(quoteUnsafeNumbers(around(literal))).toBe(around(`"${literal}"`));
  });

  it.each(['-0', '999999999999999', '9007199254740992', '0.30000000000000004', '1E+3', '"9007199254740993"'])('accepts %s', (literal) => {
    expect(firstUnsafeNumber(literal)).toBeNull();
    expect(quoteUnsafeNumbers(around(literal))).toBe(around(literal));
  });

  it('ends at a string that is not closed', () => {
    expect(firstUnsafeNumber('{"a":"b, 1e999')).toBeNull();
  });
});
