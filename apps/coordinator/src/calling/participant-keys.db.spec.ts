import { mkdtempSync, readFileSync, rmSync, statSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type OpenedStore, openTransactionStore } from '@assent/store';
import { createTestDatabase, describeOn, mariadb } from '../../../../test/support/databases.js';
import { emptyStore } from '../../../../test/support/empty-store.js';
import { agreeOnAllKeys, agreeOnKeys, readKeysFile, writeKeysFile } from './participant-keys.js';

const inventory = { name: 'inventory', baseUrl: 'http://inventory:1', concurrency: 64 };
const KEY = `whsec_${Buffer.alloc(32, 5).toString('base64')}`;
const none = new Map<string, string>();
let folder: string;
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'assent-keys-'));
});
afterEach(() => rmSync(folder, { recursive: true, force: true }));

describe('The key of a participant', () => {
  let opened: OpenedStore;
  beforeEach(async () => {
    opened = await emptyStore();
  });

  const keyOf = async (participant: Parameters<typeof agreeOnKeys>[1][number], fromFile = none) => {
    return (await agreeOnKeys(opened.dataSource, [participant], fromFile))[0]?.key;
  };

  it('is generated once, and stored', async () => {
    const made = await keyOf(inventory);
    expect(made).toMatch(/^whsec_[A-Za-z0-9+/]{43}=$/);
    expect(await keyOf({ ...inventory, baseUrl: 'http://elsewhere:2' })).toBe(made);
  });

  it('is the configured one, if any, which is then stored', async () => {
    await keyOf(inventory);
    expect(await keyOf({ ...inventory, key: KEY })).toBe(KEY);
    expect(await keyOf(inventory)).toBe(KEY);
  });

  it('is the configured one for nodes without this configuration too, if the first node to start had it', async () => {
    await keyOf({ ...inventory, key: KEY });
    expect(await keyOf(inventory)).toBe(KEY);
  });

  it('comes from the keys file if the database has none, so that a new database does not lock services out', async () => {
    expect(await keyOf(inventory, new Map([['inventory', KEY]]))).toBe(KEY);
  });

  it('is generated if the keys file has no valid one', async () => {
    expect(await keyOf(inventory, new Map([['inventory', 'secret']]))).toMatch(/^whsec_/);
  });
});

describe('A coordinator that may not write the keys file', () => {
  let opened: OpenedStore;
  const warnings: string[] = [];
  beforeEach(async () => {
    opened = await emptyStore();
    warnings.length = 0;
    symlinkSync(join(folder, 'nowhere', 'deep'), join(folder, 'link'));
  });
  // Tests can run as root, who may write everywhere, but not through a link to nowhere.
  const agree = async (participant: Parameters<typeof agreeOnKeys>[1][number], keysFile = join(folder, 'link', 'keys.json')) => {
    const configured = { participants: [participant], allowedOrigins: [], keysFile };
    return (await agreeOnAllKeys(opened.dataSource, configured, (problem) => warnings.push(problem))).participants[0]?.key;
  };

  it('starts with a warning if it has all keys', async () => {
    expect(await agree({ ...inventory, key: KEY })).toBe(KEY);
    expect(await agree(inventory)).toBe(KEY);
    expect(warnings).toEqual([
      expect.stringMatching(/keys\.json cannot be written: \w+\. Services that read/),
      expect.stringMatching(/keys\.json cannot be written/),
    ]);
  });

  it('makes no key that no service could learn', async () => {
    await expect(agree(inventory)).rejects.toThrow(
      /cannot be written: \w+\. "inventory" has no key yet: set one in ASSENT_PARTICIPANT_KEYS/,
    );
    await expect(agree(inventory)).rejects.toThrow(/cannot be written: /);
    const file = join(folder, 'keys.json');
    const made = await agree(inventory, file);
    expect([...(await readKeysFile(file))]).toEqual([['inventory', made]]);
    expect(warnings).toEqual([]);
  });
});

describeOn(mariadb, 'Nodes that start at the same time', () => {
  it('agree on one key', async () => {
    const database = await createTestDatabase();
    const nodes = await Promise.all([1, 2, 3, 4].map(() => openTransactionStore({ url: database.url, leaseMs: 5_000, poolSize: 1 })));
    const keys = await Promise.all(nodes.map(async ({ dataSource }) => (await agreeOnKeys(dataSource, [inventory], none))[0]?.key));
    expect(new Set(keys).size).toBe(1);
    await Promise.all(nodes.map(({ store }) => store.close()));
    await database.drop();
  });
});

describe('The keys file', () => {
  it('is readable by its owner only, and keeps other entries', async () => {
    const path = join(folder, 'deep', 'keys.json');
    await writeKeysFile(path, new Map([['inventory', KEY]]));
    await writeKeysFile(path, new Map([['payment', KEY]]));
    expect(JSON.parse(readFileSync(path, 'utf8'))).toEqual({ inventory: KEY, payment: KEY });
    expect(statSync(path).mode & 0o777).toBe(0o600);
    expect([...(await readKeysFile(path)).keys()]).toEqual(['inventory', 'payment']);
  });

  it('is not written if it already has these keys', async () => {
    const path = join(folder, 'keys.json');
    writeFileSync(path, `{"inventory":"${KEY}"}`);
    await writeKeysFile(path, new Map([['inventory', KEY]]));
    expect(readFileSync(path, 'utf8')).toBe(`{"inventory":"${KEY}"}`);
  });

  it.each(['whsec_', '[]', 'null', `"${KEY}"`, '7'])('is not overwritten if it is invalid: %s', async (text) => {
    const path = join(folder, 'keys.json');
    writeFileSync(path, text);
    await expect(writeKeysFile(path, new Map([['inventory', KEY]]))).rejects.toThrow(/is not a JSON object/);
    expect(readFileSync(path, 'utf8')).toBe(text);
  });

  it('says where it is invalid, without a key', async () => {
    const path = join(folder, 'keys.json');
    writeFileSync(path, `{\n  "inventory": "${KEY}",\n}\n`);
    await expect(readKeysFile(path)).rejects.toThrow(/names and keys: Expected double-quoted property name in JSON at position \d+/);
    writeFileSync(path, `{ "inventory": ${KEY} }`);
    await expect(readKeysFile(path)).rejects.toThrow(/names and keys: Unexpected token 'w'$/);
  });

  it.each(['utf8', 'utf16le'] as const)('is read as an editor of Windows saves it: %s', async (encoding) => {
    const path = join(folder, 'keys.json');
    writeFileSync(path, `\ufeff{\r\n  "inventory": "${KEY} "\r\n}\r\n`, encoding);
    expect([...(await readKeysFile(path))]).toEqual([['inventory', KEY]]);
    await writeKeysFile(path, new Map([['payment', KEY]]));
    expect(JSON.parse(readFileSync(path, 'utf8'))).toEqual({ inventory: KEY, payment: KEY });
  });
});
