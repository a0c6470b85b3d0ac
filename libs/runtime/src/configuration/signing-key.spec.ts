import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { signingKeyFromFile } from './index.js';

describe("the key in the coordinator's keys file", () => {
  let folder: string;
  let file: string;

  beforeEach(() => {
    folder = mkdtempSync(join(tmpdir(), 'assent-keys-'));
    file = join(folder, 'keys.json');
  });

  afterEach(() => rmSync(folder, { recursive: true }));

  it('is awaited by a service that starts before the coordinator has written it', async () => {
    const found = signingKeyFromFile(file, 'inventory', 10_000);
    writeFileSync(file, '{ "inventory": "whs');
    writeFileSync(file, '{ "inventory": "whsec_a", "payment": "whsec_b" }');
    expect(await found).toBe('whsec_a');
  });

  it('is found in a file that an editor of Windows has saved', async () => {
    writeFileSync(file, '\ufeff{\r\n "inventory": "whsec_a" }\r\n', 'utf16le');
    expect(await signingKeyFromFile(file, 'inventory', 0)).toBe('whsec_a');
  });

  it('is not awaited in a file that cannot be decoded', async () => {
    writeFileSync(file, '{ "inventory": "whsec_a" }', 'utf16le');
    await expect(signingKeyFromFile(file, 'inventory', 0)).rejects.toThrow('Save the file as UTF-8');
  });

  it('is reported as missing in one line with instructions', async () => {
    writeFileSync(file, '{ "payment": "whsec_b" }');
    await expect(signingKeyFromFile(file, 'inventory', 0)).rejects.toThrow(
      /^No key for "inventory" in .*\. Add the participant to ASSENT_PARTICIPANTS/,
    );
    await expect(signingKeyFromFile(file, 'constructor', 0)).rejects.toThrow(/^No key for "constructor"/);
  });
});
