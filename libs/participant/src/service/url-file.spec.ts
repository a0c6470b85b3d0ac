/** An embedded coordinator reads `ASSENT_DATABASE_URL_FILE` as a separate one does. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { withDefaultDatabase } from './default-coordinator.js';

const DATABASE = 'postgres://ada:secret@db/shop';
const folder = mkdtempSync(join(tmpdir(), 'assent-url-'));
afterAll(() => rmSync(folder, { recursive: true }));

function databaseIn(content: string | Buffer): string {
  const path = join(folder, 'url');
  writeFileSync(path, content);
  return withDefaultDatabase({ variables: { ASSENT_DATABASE_URL_FILE: `"${path}"` } }, {}, 'test').database;
}

it.each([
  ['in quotes', `"${DATABASE}"\r\n`],
  ['with a byte order mark', `\ufeff${DATABASE}\n`],
  ['in UTF-16', Buffer.from(`\ufeff${DATABASE}\r\n`, 'utf16le')],
])('reads a URL %s', (_, content) => {
  expect(databaseIn(content)).toBe(DATABASE);
});

it.each([
  ['\n', 'ASSENT_DATABASE_URL_FILE names an empty file'],
  [`${DATABASE}\n# rotated in May`, 'ASSENT_DATABASE_URL_FILE names a file with more than one line'],
  [Buffer.from(DATABASE, 'utf16le').toString(), 'ASSENT_DATABASE_URL_FILE names a file that cannot be decoded. Save the file as UTF-8'],
  [`DATABASE_URL=${DATABASE}`, 'the value in ASSENT_DATABASE_URL_FILE must start with'],
])('refuses %j, and names the variable', (content, message) => {
  expect(() => databaseIn(content)).toThrow(message);
});
