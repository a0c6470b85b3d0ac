import { parseJsonArgument } from './json-argument.js';

it.each([
  ['{ "amount": 1200, }', 'Remove the comma after the last item'],
  ['[1, 2,]', 'Remove the comma after the last item'],
  ['{ "amount": 1200 // cents\n}', 'Remove its comment'],
  ['{ /* cents, } */ "amount": 1200 }', 'Remove its comment'],
  ['{ “amount”: 1200 }', 'typographic quotes'],
  ["{ 'amount': 1200 }", 'names and strings in double quotes'],
  ["'{amount:1200}'", 'has kept the single quotes'],
  ['{url:https://shop.test}', 'Put it in single quotes'],
  ['{', 'Put it in single quotes'],
  ['{ "note": "it\'s a, } // b" "amount": 1 }', /position \d+/],
])('names why %s is not JSON', (text, cause) => {
  expect(() => parseJsonArgument(text)).toThrow(cause);
});

it('reads a file as Windows saves it, and leaves its strings alone', () => {
  expect(parseJsonArgument('\ufeff{\r\n  "note": "a, } // b"\r\n}\r\n')).toEqual({ note: 'a, } // b' });
});
