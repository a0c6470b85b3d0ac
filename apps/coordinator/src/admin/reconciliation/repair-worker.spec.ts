/** Repairs, and their approval, with a database file and a scripted participant. */
import type { BranchCall, CallEnd } from '@assent/engine';
import type { Definition } from '@assent/protocol';
import { type OpenedStore } from '@assent/store';
import { ASKS_WHETHER } from '../../../../../libs/protocol/test/driven.js';
import { aBegin, anAudit, Node } from '../../../../../test/contract/support/rows.js';
import { emptyStore } from '../../../../../test/support/empty-store.js';
import { type Configuration, readConfiguration } from '../../configuration/index.js';
import type { AccessControl, Credential, Principal } from '../../rest/access/index.js';
import { StoreHandle } from '../../rest/handles.js';
import type { ActionService } from '../actions/action.service.js';
import { ApprovalRules } from '../actions/approval-rules.js';
import { Approvals } from '../approvals/approvals.js';
import { Findings } from './findings.js';
import { Reconciliations } from './reconciliations.js';
import { RepairAuthorities, RepairRequests, RepairWorker } from './repairs.js';
import { Repairs, type Run, Runs, SqlTransactionHistory } from './runs.js';

let opened: OpenedStore;
let store: StoreHandle;
let calls: string[];
/** Gids whose repeats the participant refuses. */
let refused: readonly string[];
/** Gids whose branch is external, so that the participant repeats nothing. */
let external: readonly string[];
let warnings: object[];
/** Hashes of revoked API keys. */
let revoked: Set<string>;
let rules: ApprovalRules;

const ada: Principal = { name: 'ada', role: 'operator', credential: { keyHash: 'of ada' } };
const ben: Principal = { name: 'ben', role: 'operator', credential: { keyHash: 'of ben' } };
const byAda = { id: 'repair-1', requestedBy: ada, approvedBy: null };
const access = {
  isInForce: async (credential: Credential) => 'keyHash' in credential && !revoked.has(credential.keyHash),
} as unknown as AccessControl;

const run: Run = {
  ...{ id: 'r', participant: null, fromMs: 0, toMs: 100, position: 0, isWhole: true, state: 'running', cause: '' },
  ...{ progress: '{"inventory":{"compared":100000,"findings":0}}', principal: 'assent', createdAtMs: 1, finishedAtMs: null },
};

beforeEach(async () => {
  opened = await emptyStore();
  store = new StoreHandle().open(opened);
  [calls, refused, external, warnings, revoked] = [[], [], [], [], new Set()];
  rules = new ApprovalRules(store);
  await store.table(Runs).create(run, anAudit(''));
});

/** Committed transactions whose branches the participant has lost, in the order in which they began. */
async function lose(
  gids: readonly string[],
  kind: 'missing' | 'unconfirmed' = 'missing',
  branches: readonly string[] = ['stock'],
): Promise<void> {
  const branch = { endpoint: { contract: 'inventory.reserve' }, after: [], compensate: 'default' } as const;
  const definition: Definition = {
    ...{ pattern: 'tcc', driver: 'coordinator', policy: { name: 'standard', version: 1 }, stepwise: false },
    branches: branches.map((id, place) => ({ ...branch, id, payload: `{"n":${place + 1}}`, pivot: false, run: 'coordinator' })),
  };
  const node = await Node.enter(opened.store);
  const row = { pattern: 'tcc', status: 'committed', definition: JSON.stringify(definition) } as const;
  await node.commit({ begins: gids.map((gid) => aBegin(gid, null, row)) });
  const seen = gids.flatMap((gid, index) =>
    branches.map((id, place) => ({
      ...{ participant: 'inventory', gid, branch: id, kind, detail: '' },
      ...{ endedAtMs: index, orderMs: index, place },
    })),
  );
  const ids = seen.map(({ gid, place }) => `${kind}-${gid}${place === 0 ? '' : place}`);
  await store
    .table(Runs)
    .update(run, { position: 0 }, (manager) => store.table(Findings).note(manager, 'r', seen, 1, () => ids.shift() ?? ''));
}

function reconciliations(participants: readonly string[] = []): Reconciliations {
  const configuration = { ...readConfiguration({}), participants: participants.map((name) => ({ name })) } as unknown as Configuration;
  const log = { info: () => undefined, warn: (fields: object) => void warnings.push(fields), error: () => undefined };
  return new Reconciliations(store, configuration, log);
}

/** `meanwhile`: called after each call to the participant. `mayContinue`: false once another node has taken over. */
async function work(meanwhile: () => unknown = () => undefined, mayContinue = () => true) {
  const invoke = async ({ gid, op, payload }: BranchCall): Promise<CallEnd> => {
    calls.push(`${gid} ${op} ${payload}`);
    await meanwhile();
    if (external.includes(gid)) return { kind: 'ended', outcome: ASKS_WHETHER, durationMs: 1 };
    const refusal = { code: 'SOLD_OUT', message: 'no tea left' };
    const outcome = refused.includes(gid) ? ({ kind: 'rejected', refusal } as const) : ({ kind: 'succeeded' } as const);
    return { kind: 'ended', outcome, durationMs: 1 };
  };
  const parts = { store, history: new SqlTransactionHistory(opened.dataSource, opened.store), pause: async () => undefined };
  const worker = new RepairWorker({ ...parts, mayContinue: async () => mayContinue() }, { invoke }, new RepairAuthorities(access, rules));
  let repair = await store.table(Repairs).running();
  while (repair !== null && (await worker.work(repair))) repair = await store.table(Repairs).running();
  return store.table(Repairs).of(['r']);
}

it('repeats the forward op, then the commit op, in the order of repair', async () => {
  await lose(['b', 'a']);
  await reconciliations().repair(run, 'missing', 'restored', byAda);
  expect(await work()).toMatchObject([{ state: 'finished', repaired: 2, failed: 0 }]);
  const ops = ['repeat-try', 'repeat-confirm'];
  expect(calls).toEqual(['b', 'a'].flatMap((gid) => ops.map((op) => `${gid} ${op} {"n":1}`)));
  expect(await opened.store.readAudit('a')).toMatchObject([{ principal: 'ada', action: 'repair', reason: 'restored' }]);
});

it('stops at a refusal among the first five, and says why', async () => {
  await lose(['a', 'b', 'c']);
  refused = ['b'];
  await reconciliations().repair(run, 'missing', 'restored', byAda);
  expect(await work()).toMatchObject([{ state: 'stopped', cause: 'b: SOLD_OUT', repaired: 1, failed: 1 }]);
  const left = await store.table(Findings).list({ state: 'open' }, '', 9);
  expect(left.map(({ gid, detail }) => [gid, detail])).toEqual([
    ['b', 'SOLD_OUT: no tea left'],
    ['c', ''],
  ]);
});

it('lists an external branch with its key after one call, and goes on with the others', async () => {
  await lose(['a', 'b']);
  external = ['a'];
  await reconciliations().repair(run, 'missing', 'restored', byAda);
  expect(await work()).toMatchObject([{ state: 'finished', repaired: 1, failed: 1 }]);
  expect(calls.filter((call) => call.startsWith('a '))).toEqual(['a repeat-try {"n":1}']);
  const left = await store.table(Findings).list({ state: 'open' }, '', 9);
  expect(left).toMatchObject([{ gid: 'a', detail: 'external_outcome_unknown: Find the key K at the provider.' }]);
});

it('continues after later refusals', async () => {
  await lose(['a', 'b', 'c', 'd', 'e', 'f', 'g']);
  refused = ['f'];
  await reconciliations().repair(run, 'missing', 'restored', byAda);
  expect(await work()).toMatchObject([{ state: 'finished', repaired: 6, failed: 1 }]);
});

it('repeats no later branch of a transaction after a refusal, even if another node continues', async () => {
  await lose(['a', 'b', 'c', 'd', 'e', 'f'], 'missing', ['stock', 'more']);
  refused = ['f'];
  await reconciliations().repair(run, 'missing', 'restored', byAda);
  await work(undefined, () => !calls.some((call) => call.startsWith('f')));
  expect(await work()).toMatchObject([{ state: 'finished', repaired: 10, failed: 2 }]);
  expect(calls.filter((call) => call.startsWith('f'))).toEqual(['f repeat-try {"n":1}']);
  const left = await store.table(Findings).list({ state: 'open' }, '', 9);
  expect(left.map(({ detail }) => detail.split(':')[0])).toEqual(['SOLD_OUT', 'earlier_branch_failed']);
});

it('repeats the branches in order again after a repair that was stopped by a refusal', async () => {
  await lose(['a'], 'missing', ['stock', 'more']);
  refused = ['a'];
  await reconciliations().repair(run, 'missing', 'restored', byAda);
  await work();
  [refused, calls] = [[], []];
  await reconciliations().repair(run, 'missing', 'tea has arrived', { ...byAda, id: 'repair-2' });
  await work();
  expect(calls).toEqual([1, 2].flatMap((n) => ['repeat-try', 'repeat-confirm'].map((op) => `a ${op} {"n":${n}}`)));
});

it('repeats lost confirmations after a nightly run, but no lost branches', async () => {
  await lose(['a'], 'unconfirmed');
  await lose(['b']);
  await reconciliations().repairEnds(run);
  expect(await work()).toMatchObject([{ kind: 'unconfirmed', repaired: 1, principal: 'assent' }]);
  expect(calls).toEqual(['a repeat-confirm {"n":1}']);
});

it('leaves a restored database to a person', async () => {
  await lose(
    Array.from({ length: 101 }, (_, n) => `t-${n}`),
    'unconfirmed',
  );
  await reconciliations().repairEnds(run);
  expect(await work()).toEqual([]);
  expect(warnings).toMatchObject([{ code: 'many_findings', found: 101 }]);
});

it('remembers since when participants are known, so that the first nightly run is not missed either', async () => {
  expect(await reconciliations(['inventory']).register(1_000)).toBe(1_000);
  expect(await reconciliations(['inventory', 'payment']).register(5_000)).toBe(1_000);
});

it('stops before the next branch once the API key of its owner is revoked', async () => {
  await lose(['a', 'b', 'c']);
  await reconciliations().repair(run, 'missing', 'restored', byAda);
  const cause = expect.stringMatching(/^owner_gone: /) as unknown;
  expect(await work(() => revoked.add('of ada'))).toMatchObject([{ state: 'stopped', cause, repaired: 1 }]);
});

it('stops before the next branch if a new rule demands an approval', async () => {
  await lose(['a', 'b', 'c']);
  await reconciliations().repair(run, 'missing', 'restored', byAda);
  const cause = expect.stringMatching(/^repair_needs_approval: /) as unknown;
  expect(await work(() => rules.putRule('repair', 'operator', 60_000, 'root'))).toMatchObject([{ state: 'stopped', cause, repaired: 1 }]);
});

describe('a repair that needs an approval', () => {
  let approvals: Approvals;
  const requested = { gid: '', action: 'repair', reason: 'restored', version: null, parameters: { run: 'r', class: 'missing' } };
  const ask = () => approvals.request(requested, { ttlMs: 60_000 }, ada);
  const repairs = () => store.table(Repairs).of(['r']);

  beforeEach(async () => {
    const requests = new RepairRequests(store, reconciliations());
    const clock = { nowMs: async () => 1_000_000 };
    approvals = new Approvals(store, rules, {} as ActionService, requests, clock, access);
    await lose(['a', 'b', 'c', 'd', 'e', 'f']);
    await store.table(Runs).update(run, { state: 'finished' });
    await rules.putRule('repair', 'operator', 60_000, 'root');
  });

  it('shows what it will do, and is audited with both names', async () => {
    const { id } = await ask();
    const { now } = await approvals.show(id);
    expect(now).toMatchObject({
      preview: {
        ...{ findings: 6, participants: { inventory: 6 } },
        first: ['a', 'b', 'c', 'd', 'e'].map((gid) => ({ gid, operations: ['try', 'confirm'] })),
        payloads: { 'a/stock': { n: 1 } },
      },
    });
    await approvals.approve(id, ben, 'yes');
    expect(await work()).toMatchObject([{ state: 'finished', repaired: 6, principal: 'ada' }]);
    const names = { requestedBy: 'ada', approvedBy: 'ben' };
    for (const gid of ['', 'a']) {
      const rows = (await opened.store.readAudit(gid)).filter(({ action }) => action === 'repair');
      expect(rows.map(({ principal, detail }) => [principal, JSON.parse(detail)])).toEqual([['ada', expect.objectContaining(names)]]);
    }
  });

  it('repairs no other findings than those that were requested', async () => {
    const { id } = await ask();
    await store.table(Findings).accept({ gid: 'f' }, () => anAudit('f'));
    await expect(approvals.approve(id, ben, 'yes')).rejects.toMatchObject({ code: 'version_differs', status: 412 });
    expect([await repairs(), (await approvals.show(id)).request.state]).toEqual([[], 'pending']);
  });

  it('waits for a reconciliation, which takes over the findings', async () => {
    const { id } = await ask();
    await store.table(Runs).create({ ...run, id: 's' }, anAudit(''));
    await expect(approvals.approve(id, ben, 'yes')).rejects.toMatchObject({ code: 'reconciliation_running' });
    expect([await repairs(), (await approvals.show(id)).request.state]).toEqual([[], 'pending']);
  });

  it('begins once, even if the response to the approval was lost and the repair has left findings', async () => {
    refused = ['f'];
    const { id } = await ask();
    await approvals.approve(id, ben, 'yes');
    await work();
    await opened.dataSource.query('UPDATE approval_request SET outcome = NULL');
    await opened.dataSource.query('UPDATE idempotency_key SET answer = NULL');
    await approvals.approve(id, ben, 'yes');
    expect(await repairs()).toMatchObject([{ state: 'finished', repaired: 5, failed: 1 }]);
  });

  it.each(['of ada', 'of ben'])('stops once a key is revoked: %s', async (key) => {
    const { id } = await ask();
    await approvals.approve(id, ben, 'yes');
    expect(await work(() => revoked.add(key))).toMatchObject([{ state: 'stopped', repaired: 1 }]);
  });
});
