/** The commands that work on the database itself, on a database file. */
import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { step as applyEvent, load, shippedPolicies } from '@assent/protocol';
import { openTransactionStore } from '@assent/store';
import { aBegin, BEGUN_AT_MS, Node } from '../../../../test/contract/support/rows.js';
import { runCommand } from '../../../../test/support/coordinator/run-command.js';
import { ApprovalRules } from '../admin/actions/approval-rules.js';
import { StoreHandle } from '../rest/handles.js';

let folder: string;
let databaseUrl: string;

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'assent-admin-'));
  databaseUrl = `sqlite:${join(folder, 'a.sqlite')}`;
});
afterEach(() => rmSync(folder, { recursive: true, force: true }));

const run = (...args: string[]) => runCommand({ ASSENT_DATABASE_URL: databaseUrl }, ...args);

it('creates the first admin key, lists it without its secret, and revokes it', async () => {
  const { lines, complaint: note } = await run('keys', 'create', 'root', 'admin', '--reason', 'the first admin');
  const [key = ''] = lines;
  expect(key).toMatch(/^assent_[A-Za-z0-9_-]{43}$/);
  const id = /Id (\S+),/.exec(note)?.[1] ?? '';
  const listed = (await run('keys', 'list')).lines;
  expect(listed).toEqual([expect.stringMatching(new RegExp(`^${id} +admin +root +created by command-line at \\S+Z$`))]);
  expect(listed.join()).not.toContain(key);
  expect(await run('keys', 'revoke', id)).toMatchObject({ code: 2, complaint: expect.stringContaining('Say why') as string });
  await run('keys', 'revoke', id, 'handed', 'over');
  expect((await run('keys', 'list')).lines[0]).toContain('revoked');
  const unknown = { code: 1, complaint: 'assent: There is no API key with the id nothing.' };
  expect(await run('keys', 'revoke', 'nothing', '--reason', 'why')).toMatchObject(unknown);
  expect(await run('keys', 'create', 'root', 'admin')).toMatchObject({ code: 0 });
  const otherRole = { code: 1, complaint: expect.stringContaining('"root" has keys with the role admin') as string };
  expect(await run('keys', 'create', 'root', 'viewer')).toMatchObject(otherRole);
});

it('uses no other database if the variable is misspelled', async () => {
  const complaint = expect.stringContaining('ASSENT_DATABSE_URL is unknown. The nearest name is ASSENT_DATABASE_URL') as string;
  expect(await runCommand({ ASSENT_DATABSE_URL: databaseUrl }, 'keys', 'create', 'root', 'admin')).toMatchObject({ code: 1, complaint });
});

it('reads no new database if the path is misspelled', async () => {
  for (const command of ['keys revoke a --reason x', 'rules remove force operator --reason x', 'audit verify', 'restored'])
    expect(await run(...command.split(' '))).toMatchObject({
      code: 1,
      complaint: expect.stringContaining('a.sqlite does not exist.') as string,
    });
  expect(readdirSync(folder)).toEqual([]);
});

it('lists no keys before the first start of a coordinator, so that a script can create the first one', async () => {
  expect(await run('keys', 'list')).toMatchObject({
    code: 0,
    lines: [],
    complaint: expect.stringContaining('a.sqlite does not exist.') as string,
  });
  expect(readdirSync(folder)).toEqual([]);
});

it('deletes an approval rule, and records it in the audit log', async () => {
  const opened = await openTransactionStore({ url: databaseUrl, leaseMs: 5_000 });
  const rules = new ApprovalRules(new StoreHandle().open(opened));
  await rules.putRule('force', 'operator', 1_000, 'root');
  await opened.store.close();
  expect(await run('rules', 'remove', 'force', 'operator', '--reason', 'one is ill')).toMatchObject({ code: 0 });
  expect(await run('rules', 'remove', 'force', 'operator', '--reason', 'again')).toMatchObject({ code: 1 });
  const again = await openTransactionStore({ url: databaseUrl, leaseMs: 5_000 });
  expect((await again.store.readAudit('')).at(-1)).toMatchObject({ principal: 'command-line', reason: 'one is ill' });
  await again.store.close();
});

it('deletes the undecided transactions of a restored backup, unless a coordinator uses the database', async () => {
  const opened = await openTransactionStore({ url: databaseUrl, leaseMs: 5_000 });
  const node = await Node.enter(opened.store, 'a');
  const undecided = [aBegin('driven', node.incarnation), aBegin('resting', null, { dueAtMs: 1, tags: ['a'] })];
  const newer = { createdAtMs: BEGUN_AT_MS + 3_600_000 };
  const decided = [
    aBegin('committing', node.incarnation, { status: 'committing', ...newer }),
    aBegin('over', null, { status: 'committed', ...newer, tags: ['a'] }),
  ];
  const event = { gid: 'driven', version: 1, name: 'order', status: 'active', body: '{}', atMs: 1 } as const;
  await node.commit({ begins: [...undecided, ...decided], events: [event] });
  await opened.store.close();
  expect((await run('restored')).complaint).toContain('Coordinator a has used this database');
  const backup = await openTransactionStore({ url: databaseUrl, leaseMs: 5_000 });
  await backup.dataSource.query('UPDATE coordinator_node SET seen_at = 1');
  await backup.store.close();
  const { lines } = await run('restored');
  expect(lines[0]).toMatch(/^2 undecided transactions deleted/);
  expect(lines[0]).toContain('Before you start the coordinators');
  const beforeSkew = (timeMs: number) => `{ "since": "${new Date(timeMs - 300_000).toISOString()}" }`;
  expect(lines[1]).toContain(beforeSkew(BEGUN_AT_MS));
  expect((await run('restored')).lines[1]).toContain(beforeSkew(newer.createdAtMs));
  const after = await openTransactionStore({ url: databaseUrl, leaseMs: 5_000 });
  const left = await after.store.readMany(['driven', 'resting', 'committing', 'over']);
  expect(left.map(({ gid }) => gid).sort()).toEqual(['committing', 'over']);
  expect(await after.dataSource.query('SELECT gid FROM outbox')).toEqual([]);
  expect(await after.dataSource.query('SELECT gid FROM transaction_tag')).toEqual([{ gid: 'over' }]);
  await after.store.close();
});

it('pauses and lists the sagas of a restored backup whose outcome would not repeat', async () => {
  const step = { id: 'a', endpoint: { contract: 'a.work' }, payload: '{}', after: [], compensate: 'default', run: 'coordinator' };
  const sleep = (days: number) => ({ notes: [{ id: 'nap', atMs: BEGUN_AT_MS, untilMs: BEGUN_AT_MS + days * 86_400_000 }] });
  const sagas: Record<string, readonly [code: object, step: object]> = {
    child: [{ parent: { gid: 'parent', step: 'a', isHeld: true, depth: 1 } }, {}],
    inline: [{}, { inline: true }],
    limited: [{}, { attempts: 3 }],
    parent: [{}, { child: 'child' }],
    sleeping: [sleep(8), {}],
    undoing: [{ notes: [{ id: 'undo-a', undo: 'a' }] }, {}],
    waiting: [{ notes: [{ id: 'go', signal: 'go' }] }, {}],
    napping: [sleep(7), {}],
  };
  const begins = Object.entries(sagas).map(([gid, [recorded, differing]]) => {
    const code = { endpoint: { contract: 'order.checkout' }, payload: '{}', notes: [], journal: true, ...recorded };
    const definition = JSON.stringify({
      pattern: 'saga',
      policy: { name: 'patient', version: 1 },
      code,
      branches: [{ ...step, ...differing }],
    });
    return aBegin(gid, null, { dueAtMs: 1, definition, createdAtMs: gid === 'napping' ? BEGUN_AT_MS + 300_000 : 1 });
  });
  const backup = await openTransactionStore({ url: databaseUrl, leaseMs: 5_000 });
  await (await Node.enter(backup.store)).commit({ begins, texts: begins.map(({ gid }) => ({ gid, hash: 'a', body: '{}' })) });
  await backup.dataSource.query('UPDATE coordinator_node SET seen_at = 1');
  await backup.store.close();
  const paused = Object.keys(sagas).slice(0, -1);
  const { lines } = await run('restored');
  expect(lines.slice(0, 8)).toEqual([expect.stringMatching(/^7 undecided sagas paused/), ...paused.map((gid) => `  ${gid}`)]);
  expect(lines.at(-1)).toContain(new Date(BEGUN_AT_MS).toISOString());
  expect((await run('restored')).lines.slice(0, 8)).toEqual(lines.slice(0, 8));
  const after = await openTransactionStore({ url: databaseUrl, leaseMs: 5_000 });
  for (const from of ['global_transaction WHERE paused', "attention WHERE kind = 'paused'", 'transaction_text'])
    expect(await after.dataSource.query(`SELECT gid FROM ${from} ORDER BY gid`)).toEqual(paused.map((gid) => ({ gid })));
  await after.store.close();
});

it.each([
  [2, ['held', 'old'], /^$/],
  [30, ['held', 'old', 'recent'], /^1 deleted transactions may be too old.*\s+flying$/],
])('keeps the sagas that are paused or too old for a resend, %d hours after the backup', async (hours, kept, complaint) => {
  const backupAtMs = Date.now() - hours * 3_600_000;
  const agesMs = { old: 2 * 86_400_000, recent: 3_600_000, held: 1_000, flying: 1_000 };
  const begins = Object.entries(agesMs).map(([gid, ageMs]) =>
    aBegin(gid, null, { pattern: 'saga', dueAtMs: 1, createdAtMs: backupAtMs - ageMs, paused: gid === 'held' }),
  );
  const backup = await openTransactionStore({ url: databaseUrl, leaseMs: 5_000 });
  await (await Node.enter(backup.store)).commit({ begins });
  await backup.dataSource.query(`UPDATE coordinator_node SET seen_at = ${backupAtMs}`);
  await backup.store.close();
  const output = await run('restored');
  expect(output.lines.slice(1, -2)).toEqual(kept.map((gid) => `  ${gid}`));
  expect(output.complaint).toMatch(complaint);
});

it.each([
  ['a saga with a value', [{ id: 'price', value: '10' }], undefined],
  ['a rerun', [], 'aborted'],
])('keeps %s while it still sleeps, and otherwise lists it as deleted', async (_what, values, rerunOf) => {
  const nowMs = Date.now();
  const begins = Object.entries({ asleep: nowMs + 3_600_000, woken: nowMs - 60_000 }).map(([gid, untilMs]) => {
    const code = { journal: true, notes: [...values, { id: 'nap', atMs: nowMs - 600_000, untilMs }] };
    const definition = JSON.stringify({ code, rerunOf, branches: [] });
    return aBegin(gid, null, { pattern: 'saga', dueAtMs: untilMs, createdAtMs: nowMs - 600_000, definition });
  });
  const backup = await openTransactionStore({ url: databaseUrl, leaseMs: 5_000 });
  await (await Node.enter(backup.store)).commit({ begins });
  await backup.dataSource.query('UPDATE coordinator_node SET seen_at = 1');
  await backup.store.close();
  const { lines, complaint } = await run('restored');
  expect(lines.slice(1, -2)).toEqual(['  asleep']);
  expect(complaint).toMatch(/^1 deleted sagas.*\s+woken$/);
});

it.each(['paused', 'old'])('starts the deadline of a restored saga that is %s anew when it is resumed', async (gid) => {
  const nowMs = Date.now();
  const policy = Object.values(shippedPolicies)[0]!;
  const branches = [{ id: 'a', endpoint: { contract: 'a.work' }, payload: '{}', after: [], compensate: 'default', run: 'coordinator' }];
  const definition = JSON.stringify({ pattern: 'saga', driver: 'coordinator', policy, deadlineMs: 60_000, branches });
  const createdAtMs = nowMs - (gid === 'old' ? 48 : 2) * 3_600_000;
  const begin = aBegin(gid, null, { pattern: 'saga', dueAtMs: 1, createdAtMs, definition, progress: '{}', paused: gid === 'paused' });
  const backup = await openTransactionStore({ url: databaseUrl, leaseMs: 5_000 });
  await (await Node.enter(backup.store)).commit({ begins: [begin] });
  await backup.dataSource.query(`UPDATE coordinator_node SET seen_at = ${nowMs - 3_600_000}`);
  await backup.store.close();
  await run('restored');
  const after = await openTransactionStore({ url: databaseUrl, leaseMs: 5_000 });
  const row = (await after.store.readMany([gid]))[0]!;
  await after.store.close();
  const restored = load({ origin: row, image: row, policy, version: row.version, finishedAtMs: null });
  const woken = applyEvent(restored, { kind: 'woke', atMs: nowMs }).tx;
  expect(woken.status).toBe('active');
  const resumed = applyEvent(woken, { kind: 'resumed', by: 'ada', atMs: nowMs }).tx;
  const statuses = [59_999, 60_000].map((ms) => applyEvent(resumed, { kind: 'woke', atMs: nowMs + ms }).tx.status);
  expect(statuses).toEqual(['active', 'aborting']);
});

it('warns that a second run on one backup prints too late a time, but not after the next restore', async () => {
  const backup = await openTransactionStore({ url: databaseUrl, leaseMs: 5_000 });
  await Node.enter(backup.store);
  await backup.dataSource.query('UPDATE coordinator_node SET seen_at = 2');
  await backup.store.close();
  expect((await run('restored')).complaint).toBe('');
  expect((await run('restored')).complaint).toContain('Use the time and the lists of its first run');
  const later = await openTransactionStore({ url: databaseUrl, leaseMs: 5_000 });
  await later.dataSource.query('UPDATE audit_log SET at = 1');
  await later.store.close();
  expect((await run('restored')).complaint).toBe('');
});

it('lists the deleted waiters for a lock, and says how to resend them', async () => {
  const locks = { holder: { acquiredAtMs: 1 }, waiter: { queuedBehind: 'holder' } };
  const begins = Object.entries(locks).map(([gid, state]) =>
    aBegin(gid, null, { dueAtMs: 1, definition: JSON.stringify({ lock: { name: 'k', ifHeld: 'wait', ...state }, branches: [] }) }),
  );
  const backup = await openTransactionStore({ url: databaseUrl, leaseMs: 5_000 });
  await (await Node.enter(backup.store)).commit({ begins });
  await backup.dataSource.query('UPDATE coordinator_node SET seen_at = 1');
  await backup.store.close();
  expect((await run('restored')).lines.join('\n')).toMatch(/GID\/republish.*\n1 were already waiting.*\n {2}waiter\n2 undecided/);
});

it('prints a key without storing it', async () => {
  expect((await run('keys', 'make')).lines).toEqual([expect.stringMatching(/^assent_/)]);
});

it('verifies the audit log, or names the broken entry', async () => {
  await run('keys', 'create', 'root', 'admin');
  expect((await run('audit', 'verify')).code).toBe(0);
  const cutOff = await run('audit', 'verify', `7:${'a'.repeat(64)}`);
  expect([cutOff.code, cutOff.lines.at(-1)]).toEqual([1, expect.stringMatching(/^BROKEN: head 7 is missing/)]);
  const opened = await openTransactionStore({ url: databaseUrl, leaseMs: 5_000 });
  await opened.dataSource.query('DELETE FROM audit_unchained');
  await opened.store.close();
  const { code, lines } = await run('audit', 'verify');
  expect([code, lines.at(-1)]).toEqual([1, expect.stringMatching(/^FOREIGN: /)]);
});

it.each([
  'keys',
  'keys create a',
  'keys create a root',
  'keys create Command-Line admin',
  'keys revoke a',
  'keys revoke a --reason \u202e',
  'audit verify x',
  'restored now',
  'nothing',
])('refuses the arguments "%s", and says what is wrong', async (args) => {
  const { code, lines, complaint } = await run(...args.split(' '));
  expect([code, lines]).toEqual([2, []]);
  expect(complaint).not.toBe('');
});
