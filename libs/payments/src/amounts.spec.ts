import { fromDecimal, toDecimal } from './index.js';

it.each([
  [1999, 'EUR', '19.99'],
  [5, 'eur', '0.05'],
  [0, 'USD', '0.00'],
  [1999, 'jpy', '1999'],
  [1999, 'KWD', '1.999'],
  [1999, 'CLF', '0.1999'],
  // `Intl` gives these two no decimals.
  [1999, 'IQD', '1.999'],
  [1999, 'ALL', '19.99'],
  [Number.MAX_SAFE_INTEGER, 'EUR', '90071992547409.91'],
])('writes %d in %s as %s, and reads it back', (amount, currency, decimal) => {
  expect(toDecimal(amount, currency)).toBe(decimal);
  expect(fromDecimal(decimal, currency)).toBe(amount);
});

it.each([
  ['19.9', 'EUR', 1990],
  ['19', 'EUR', 1900],
  ['1999.00', 'JPY', 1999],
])('reads %s in %s as %d', (decimal, currency, amount) => {
  expect(fromDecimal(decimal, currency)).toBe(amount);
});

it.each(['19.999', '19,99', '1,999.00', '-1.00', '1e3', '', '90071992547409.93'])('refuses to read "%s" as euros', (decimal) => {
  expect(() => fromDecimal(decimal, 'EUR')).toThrow(`"${decimal}" is not an amount in EUR, which is written like "19.99"`);
});

it.each([19.99, -1, Number.NaN])('refuses to write %d', (amount) => {
  expect(() => toDecimal(amount, 'EUR')).toThrow('must be a whole number');
});

it('refuses a currency that is no code', () => {
  expect(() => toDecimal(1999, 'yen ')).toThrow('ISO 4217');
  expect(() => fromDecimal('1999', '¥')).toThrow('ISO 4217');
});
