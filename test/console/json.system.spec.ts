/** How the console shows and checks the JSON of payloads. */
import { indentedJson, roundedNumber } from '../../apps/console/src/parts/json.js';

it('makes invisible direction characters visible', () => {
  expect(indentedJson('{"to":"\u202eada","n":[1.50]}')).toBe('{\n  "to": "\\u202eada",\n  "n": [\n    1.50\n  ]\n}');
});

it.each(['9007199254740993', '0.12345678901234567890', '-12345678.1234567890', '1e400'])('finds %s, which would be rounded', (number) => {
  expect(roundedNumber(`{"a": 1, "b": [${number}]}`)).toBe(number);
});

it.each(['0', '12.50', '1E+21', '1000000000000000000000000', '0.30000000000000004', '"9007199254740993"'])('accepts %s', (value) => {
  expect(roundedNumber(`{"a":${value}}`)).toBeUndefined();
});
