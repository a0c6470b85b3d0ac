import { textOf } from './index.js';

const JSON_TEXT = '{\r\n  "pay": "whsec_ä"\r\n}\r\n';
const utf16 = Buffer.from(JSON_TEXT, 'utf16le');
const MARK = '\ufeff';

it.each([
  ['UTF-8', Buffer.from(JSON_TEXT)],
  ['UTF-8 with a byte order mark', Buffer.from(MARK + JSON_TEXT)],
  ['UTF-16 LE with a byte order mark', Buffer.from(MARK + JSON_TEXT, 'utf16le')],
  ['UTF-16 BE with a byte order mark', Buffer.from(MARK + JSON_TEXT, 'utf16le').swap16()],
])('reads text in %s', (_, bytes) => {
  expect(textOf(bytes)).toBe(JSON_TEXT);
});

it.each([
  ['UTF-16 LE without a byte order mark', utf16],
  ['UTF-16 BE without a byte order mark', Buffer.from(utf16).swap16()],
  ['Windows-1252', Buffer.from(JSON_TEXT, 'latin1')],
  ['UTF-32', Buffer.from([0xff, 0xfe, 0, 0, 0x7b, 0, 0, 0])],
])('refuses text in %s, and gives the remedy', (_, bytes) => {
  expect(() => textOf(bytes)).toThrow('Save the file as UTF-8');
});

it('reads an empty file', () => {
  expect(textOf(Buffer.alloc(0))).toBe('');
});
