/** `make-env.mjs` keeps the secrets of a file that an editor has saved in any form, and says if others can read them. */
import { spawnSync } from 'node:child_process';
import { chmodSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

const LINE = 'MYSQL_ROOT_PASSWORD=former\r\n';
const MARK = '\ufeff';

function makeEnv(content: Buffer | string, mode = 0o600) {
  const folder = mkdtempSync(join(tmpdir(), 'assent-env-'));
  const file = join(folder, '.env');
  writeFileSync(file, content);
  chmodSync(file, mode);
  const { status, stderr } = spawnSync(process.execPath, [join(import.meta.dirname, '../../deploy/make-env.mjs'), file], {
    encoding: 'utf8',
  });
  const bytes = readFileSync(file);
  rmSync(folder, { recursive: true });
  return { status, stderr, bytes, text: bytes.toString() };
}

it.each([
  ['UTF-8 with a byte order mark', MARK + LINE],
  ['UTF-16 LE with a byte order mark', Buffer.from(MARK + LINE, 'utf16le')],
  ['UTF-16 BE with a byte order mark', Buffer.from(MARK + LINE, 'utf16le').swap16()],
  ["Compose's form with a colon", 'MYSQL_ROOT_PASSWORD: former'],
])('keeps the password of a file in %s', (_title, content) => {
  const { text } = makeEnv(content);
  expect(text.match(/MYSQL_ROOT_PASSWORD.*/g)).toEqual([expect.stringMatching(/former$/)]);
  expect(text).toMatch(/^ORDER_KEY=whsec_/m);
});

it.each([
  ['UTF-16 LE without a byte order mark', Buffer.from(LINE, 'utf16le')],
  ['UTF-16 BE without a byte order mark', Buffer.from(LINE, 'utf16le').swap16()],
  ['Windows-1252', Buffer.from('MYSQL_ROOT_PASSWORD=grün', 'latin1')],
])('leaves a file in %s unchanged, and gives the remedy', (_title, content) => {
  const { status, stderr, bytes } = makeEnv(content);
  expect([status, bytes]).toEqual([1, content]);
  expect(stderr).toContain('Save the file as UTF-8');
});

it('warns only if other users can read the file', () => {
  expect(makeEnv(LINE, 0o644).stderr).toContain('chmod 600');
  expect(makeEnv(LINE, 0o600).stderr).toBe('');
});
