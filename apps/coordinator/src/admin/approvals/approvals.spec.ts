/** Approvals with a database file, and a runner that only records the actions. */
import type { ActionPreview } from '@assent/engine';
import { ApprovalRequestEntity, type OpenedStore } from '@assent/store';
import { emptyStore } from '../../../../../test/support/empty-store.js';
import type { AccessControl } from '../../rest/access/index.js';
import { ApiKeys, type Credential, type Principal } from '../../rest/access/index.js';
import { ApiError } from '../../rest/errors.js';
import { StoreHandle } from '../../rest/handles.js';
import { takeTimeOfIdsFrom } from '../../rest/ids.js';
import { type ActionRunner, type Actors, ApprovalRules, type RequestedAction } from '../actions/approval-rules.js';
import { KeyAdministration } from '../keys/key-administration.js';
import { Approvals } from './approvals.js';

const ada: Principal = { name: 'ada', role: 'operator' };
const ben: Principal = { name: 'ben', role: 'operator' };
const root: Principal = { name: 'root', role: 'admin' };
const requested: RequestedAction = {
  gid: 'g-1',
  action: 'resolve',
  reason: 'the bank says it is done',
  version: 4,
  parameters: { branch: 'pay', outcome: 'succeeded' },
};
const complete = { ...requested, parameters: { ...requested.parameters, op: 'confirm' } };
const HOUR_MS = 3_600_000;

class NotingRunner implements ActionRunner {
  readonly keys: (string | null)[] = [];
  readonly ran: (Actors & { readonly requested: RequestedAction })[] = [];
  illegal = false;
  breaks = false;
  isUnavailable = false;
  refuses = false;
  readonly currentPreview = async () => ({ aborts: false }) as ActionPreview;

  async preview(what: RequestedAction): Promise<object> {
    if (this.illegal) throw new ApiError('not_parked', 'Nothing waits any more.');
    return { would: what.action };
  }

  async complete(what: RequestedAction): Promise<RequestedAction> {
    return { ...what, parameters: { ...what.parameters, op: 'confirm' } };
  }

  async run(what: RequestedAction, acting: Actors): Promise<object> {
    this.keys.push(acting.idempotencyKey);
    if (this.refuses) throw new ApiError('had_run', 'The participant holds try succeeded.');
    if (this.isUnavailable) throw new ApiError('not_sealed', 'The participant could not be reached.');
    if (this.breaks) throw new ApiError('outcome_unknown', 'The database is away.');
    this.ran.push({ ...acting, requested: what });
    return { did: what.action };
  }
}

let opened: OpenedStore;
let nowMs: number;
let runner: NotingRunner;
let store: StoreHandle;
let rules: ApprovalRules;
let approvals: Approvals;
/** Hashes of revoked API keys. */
let revoked: Set<string>;
const access = {
  isInForce: async (credential: Credential) =>
    'keyHash' in credential ? !revoked.has(credential.keyHash) : credential.expiresAtMs > nowMs,
} as unknown as AccessControl;

beforeEach(async () => {
  opened = await emptyStore();
  nowMs = 1_000_000;
  revoked = new Set();
  runner = new NotingRunner();
  store = new StoreHandle().open(opened);
  rules = new ApprovalRules(store);
  const clock = { nowMs: async () => nowMs };
  approvals = new Approvals(store, rules, runner, runner, clock, access);
  await rules.putRule('resolve', 'operator', HOUR_MS, 'root');
});

const demanded = async () => {
  const demand = await rules.requiredApproval(['resolve', 'force'], 'operator');
  if (demand === null) throw new Error('no rule demands a second person');
  return demand;
};
const ask = async () => approvals.request(requested, await demanded(), ada);
const auditOf = async () =>
  (await opened.store.readAudit('g-1')).map(({ principal, action, detail }) => ({ ...JSON.parse(detail), principal, action }));

it('requires an approval for the actions and roles of a rule, and for no others', async () => {
  expect(await rules.requiresApproval(['resolve'], 'operator')).toBe(true);
  expect(await rules.requiresApproval(['resolve'], 'admin')).toBe(false);
  expect(await rules.requiresApproval(['retry'], 'operator')).toBe(false);
  expect(await rules.requiresApproval(['retry', 'force'], 'operator')).toBe(false);
  await rules.putRule('force', 'operator', HOUR_MS, 'root');
  expect(await rules.requiresApproval(['retry', 'force'], 'operator')).toBe(true);
  expect(await rules.deleteRule({ action: 'force', role: 'operator' }, { requestedBy: root, approvedBy: null }, 'too slow')).toBe(true);
  expect(await rules.requiresApproval(['retry', 'force'], 'operator')).toBe(false);
});

it('keeps a request whose rule is deleted at the same time', async () => {
  const demand = await demanded();
  await rules.deleteRule({ action: 'resolve', role: 'operator' }, { requestedBy: root, approvedBy: null }, 'too slow');
  const { id, requestedAtMs, expiresAtMs } = await approvals.request(requested, demand, ada);
  expect([expiresAtMs - requestedAtMs, (await approvals.show(id)).request.state]).toEqual([HOUR_MS, 'pending']);
});

it('runs an approved action, and audits both names', async () => {
  const { id } = await ask();
  expect(runner.ran).toEqual([]);
  const approved = await approvals.approve(id, ben, 'I have seen the statement');
  expect(approved).toMatchObject({ state: 'approved', decidedBy: 'ben', outcome: '{"did":"resolve"}' });
  expect(runner.ran).toEqual([
    { requested: complete, requestedBy: ada, approvedBy: ben, idempotencyKey: expect.stringContaining(` ${id} `) },
  ]);
  expect(await auditOf()).toEqual([
    expect.objectContaining({ principal: 'ada', action: 'approval_requested', approval: id }),
    expect.objectContaining({ principal: 'ben', action: 'approval_granted', requestedBy: 'ada', approvedBy: 'ben' }),
  ]);
});

it('does not let requesters approve their own request', async () => {
  const { id } = await ask();
  await expect(approvals.approve(id, ada, 'fine by me')).rejects.toMatchObject({ code: 'own_request', status: 403 });
  await expect(approvals.approve(id, { ...ada, role: 'admin' }, 'as an admin')).rejects.toMatchObject({ code: 'own_request' });
  expect(runner.ran).toEqual([]);
  expect((await auditOf()).filter(({ action }) => action === 'approval_refused')).toEqual([
    expect.objectContaining({ principal: 'ada', code: 'own_request' }),
    expect.objectContaining({ principal: 'ada', code: 'own_request' }),
  ]);
});

it('does not run an action that is no longer legal at approval, and leaves the request pending', async () => {
  const { id } = await ask();
  expect(await approvals.show(id)).toMatchObject({ now: { preview: { would: 'resolve' } } });
  runner.illegal = true;
  expect(await approvals.show(id)).toMatchObject({ request: { preview: '{"would":"resolve"}' }, now: { problem: { code: 'not_parked' } } });
  await expect(approvals.approve(id, ben, 'yes')).rejects.toMatchObject({ code: 'not_parked' });
  expect(await approvals.reject(id, ben, 'it has moved')).toMatchObject({ state: 'rejected' });
});

it('is decided once', async () => {
  const { id } = await ask();
  const cleo: Principal = { name: 'cleo', role: 'admin' };
  const both = await Promise.allSettled([approvals.approve(id, ben, 'yes'), approvals.approve(id, cleo, 'yes')]);
  expect(both.map(({ status }) => status).sort()).toEqual(['fulfilled', 'rejected']);
  expect(runner.ran).toHaveLength(1);
  await expect(approvals.reject(id, cleo, 'no')).rejects.toMatchObject({ code: 'approval_not_pending', status: 409 });
  const refused = (await auditOf()).filter(({ action }) => action === 'approval_refused');
  expect(refused.map(({ code }) => code)).toEqual(['approval_not_pending', 'approval_not_pending']);
});

it('expires, and can no longer be approved', async () => {
  const { id } = await ask();
  nowMs += HOUR_MS + 1;
  await expect(approvals.approve(id, ben, 'late')).rejects.toMatchObject({ code: 'approval_not_pending' });
  expect(await approvals.list('expired', '', 10)).toEqual([expect.objectContaining({ id, decidedBy: 'assent' })]);
  expect((await auditOf()).map(({ action }) => action)).toEqual(['approval_requested', 'approval_expired', 'approval_refused']);
});

it('expires by the clock of the database, however wrong that of the node is', async () => {
  takeTimeOfIdsFrom({ nowMs: () => nowMs });
  const early = await ask();
  const clockOfNode = jest.spyOn(Date, 'now').mockReturnValue(nowMs + 9 * HOUR_MS);
  const late = await ask();
  expect((await approvals.list('pending', '', 10)).map(({ id }) => id)).toEqual([early.id, late.id]);
  clockOfNode.mockReturnValue(nowMs - 9 * HOUR_MS);
  nowMs += HOUR_MS + 1;
  expect((await approvals.list('expired', '', 10)).map(({ id }) => id)).toEqual([early.id, late.id]);
  clockOfNode.mockRestore();
  takeTimeOfIdsFrom({ nowMs: () => Date.now() });
});

it('expires without being read first: it is listed as expired, and cannot be rejected', async () => {
  const listed = await ask();
  nowMs += HOUR_MS + 1;
  expect(await approvals.list('expired', '', 10)).toEqual([expect.objectContaining({ id: listed.id })]);
  const rejected = await ask();
  nowMs += HOUR_MS + 1;
  await expect(approvals.reject(rejected.id, ben, 'late')).rejects.toMatchObject({ code: 'approval_not_pending' });
});

it('is refused while a thousand are pending that have not expired, and only audited', async () => {
  await ask();
  const requests = opened.dataSource.getRepository(ApprovalRequestEntity);
  const [first] = await requests.find();
  await requests.insert(Array.from({ length: 999 }, (_, n) => ({ ...first, id: `more-${n}` })));
  await expect(ask()).rejects.toMatchObject({ code: 'too_many_approvals' });
  expect(await opened.dataSource.query('SELECT COUNT(*) AS waiting FROM approval_request')).toEqual([{ waiting: 1_000 }]);
  expect((await auditOf()).at(-1)).toMatchObject({ principal: 'ada', action: 'resolve', outcome: 'refused', code: 'too_many_approvals' });
  nowMs += HOUR_MS + 1;
  expect(await ask()).toMatchObject({ state: 'pending' });
});

it('is shown without a preview only if the action is known to be no longer legal', async () => {
  const { id } = await ask();
  runner.preview = () => Promise.reject(new Error('a fault of the runner'));
  await expect(approvals.show(id)).rejects.toThrow('a fault of the runner');
});

it('expires even if more requests are overdue than one pass handles', async () => {
  for (let n = 0; n < 120; n += 1) await ask();
  const { id } = await ask();
  nowMs += HOUR_MS + 1;
  await expect(approvals.approve(id, ben, 'late')).rejects.toMatchObject({ code: 'approval_not_pending' });
  await expect(approvals.reject(id, ben, 'late')).rejects.toMatchObject({ code: 'approval_not_pending' });
  expect(runner.ran).toEqual([]);
});

it('shows the refusal of the action as its outcome, and does not run it again', async () => {
  const { id } = await ask();
  runner.refuses = true;
  await expect(approvals.approve(id, ben, 'yes')).rejects.toMatchObject({ code: 'had_run' });
  const { request } = await approvals.show(id);
  expect([request.state, JSON.parse(request.outcome ?? '')]).toEqual([
    'approved',
    { action: 'resolve', outcome: 'refused', code: 'had_run', detail: 'The participant holds try succeeded.' },
  ]);
  await expect(approvals.approve(id, ben, 'again')).rejects.toMatchObject({ code: 'approval_not_pending' });
});

it('stores the resolved defaults, so that a waiting request cannot change its meaning', async () => {
  const { id } = await ask();
  await approvals.approve(id, ben, 'yes');
  expect(runner.ran[0]?.requested.parameters).toEqual({ ...requested.parameters, op: 'confirm' });
});

it('can be approved again by the same person, with the same key, if the action did not run', async () => {
  const { id } = await ask();
  runner.breaks = true;
  await expect(approvals.approve(id, ben, 'yes')).rejects.toMatchObject({ code: 'outcome_unknown' });
  runner.breaks = false;
  expect(await approvals.approve(id, ben, 'again')).toMatchObject({ outcome: '{"did":"resolve"}' });
  expect(runner.keys).toEqual([expect.stringContaining(id), runner.keys[0]]);
});

it('can be approved again if the first attempt may still be running', async () => {
  const { id } = await ask();
  const isRunning = new ApiError('idempotency_in_progress', 'The first request with this Idempotency-Key is still running.');
  jest.spyOn(runner, 'run').mockRejectedValueOnce(isRunning);
  await expect(approvals.approve(id, ben, 'yes')).rejects.toMatchObject({ code: 'idempotency_in_progress' });
  expect(await approvals.approve(id, ben, 'again')).toMatchObject({ outcome: '{"did":"resolve"}' });
});

it('cannot be approved again after a day, when its idempotency key may be deleted and the action could run twice', async () => {
  await rules.putRule('resolve', 'operator', 7 * 24 * HOUR_MS, 'root');
  const { id } = await ask();
  runner.breaks = true;
  await expect(approvals.approve(id, ben, 'yes')).rejects.toMatchObject({ code: 'outcome_unknown' });
  runner.breaks = false;
  nowMs += 24 * HOUR_MS;
  await expect(approvals.approve(id, ben, 'again')).rejects.toMatchObject({ code: 'approval_not_pending' });
  expect(runner.ran).toEqual([]);
});

describe('An approved request whose op could not be sealed', () => {
  let id: string;
  beforeEach(async () => {
    ({ id } = await ask());
    runner.isUnavailable = true;
    await expect(approvals.approve(id, ben, 'yes')).rejects.toMatchObject({ code: 'not_sealed' });
    runner.isUnavailable = false;
  });

  it('is pending again, and can be approved again', async () => {
    expect((await approvals.show(id)).request).toMatchObject({ state: 'pending', decidedBy: null, outcome: null });
    expect(await approvals.approve(id, ben, 'again')).toMatchObject({ state: 'approved', outcome: '{"did":"resolve"}' });
  });

  it('can be withdrawn by the requester', async () => {
    expect(await approvals.reject(id, ada, 'not needed any more')).toMatchObject({ state: 'rejected', decidedBy: 'ada' });
    await expect(approvals.approve(id, ben, 'again')).rejects.toMatchObject({ code: 'approval_not_pending' });
  });

  it('expires', async () => {
    nowMs += HOUR_MS + 1;
    await expect(approvals.approve(id, ben, 'again')).rejects.toMatchObject({ code: 'approval_not_pending' });
    expect([(await approvals.show(id)).request.state, runner.ran]).toEqual(['expired', []]);
  });
});

it.each(['key', 'token'] as const)('ends with the API key of its requester, but not with a short-lived token: %s', async (kind) => {
  const credential = kind === 'key' ? { keyHash: 'hash' } : { expiresAtMs: nowMs + 1 };
  const { id } = await approvals.request(requested, await demanded(), { ...ada, credential });
  revoked.add('hash');
  nowMs += 2;
  if (kind === 'token') {
    expect(await approvals.approve(id, ben, 'yes')).toMatchObject({ state: 'approved' });
    return;
  }
  expect(await approvals.show(id)).toMatchObject({ now: { problem: { code: 'requester_gone' } } });
  await expect(approvals.approve(id, ben, 'yes')).rejects.toMatchObject({ code: 'requester_gone', status: 409 });
  expect(runner.ran).toEqual([]);
  expect((await auditOf()).at(-1)).toMatchObject({ principal: 'ben', action: 'approval_refused', code: 'requester_gone' });
  expect(await approvals.reject(id, ben, 'ada has left')).toMatchObject({ state: 'rejected' });
});

it('does not run after its expiry, even if the response to the approval was lost', async () => {
  const { id } = await ask();
  runner.breaks = true;
  await expect(approvals.approve(id, ben, 'yes')).rejects.toMatchObject({ code: 'outcome_unknown' });
  runner.breaks = false;
  nowMs += HOUR_MS + 1;
  await expect(approvals.approve(id, ben, 'again')).rejects.toMatchObject({ code: 'approval_not_pending' });
  expect(runner.ran).toEqual([]);
});

describe('two principals', () => {
  const clock = { nowMs: () => nowMs, monotonicMs: () => nowMs };
  const keys = () => new KeyAdministration(store, new ApiKeys([], clock, { error: () => undefined }), clock);
  const make = (principal: string, role: Principal['role'], createdBy: string) =>
    keys().make({ principal, role, expiresAtMs: null, createdBy });
  const asAdmin = (name: string): Principal => ({ name, role: 'admin' });
  const byAdmin = async (name: string) => approvals.request(requested, { ttlMs: HOUR_MS }, asAdmin(name));
  const ownRequest = { code: 'own_request', status: 403 };

  it('are one person if they differ only in the prefix of tokens', async () => {
    const { id } = await ask();
    await expect(approvals.approve(id, { ...ben, name: 'jwt:ada' }, 'yes')).rejects.toMatchObject(ownRequest);
    await expect(approvals.approve(id, { ...ben, name: 'jwt:Ada' }, 'yes')).rejects.toMatchObject(ownRequest);
    const other = await approvals.request(requested, await demanded(), { ...ada, name: 'jwt:ben' });
    await expect(approvals.approve(other.id, ben, 'yes')).rejects.toMatchObject(ownRequest);
  });

  it('are one person if the requester created the key of the approver, or that of its creator', async () => {
    await make('second', 'admin', 'root');
    await make('third', 'operator', 'second');
    const { id } = await byAdmin('root');
    await expect(approvals.approve(id, asAdmin('second'), 'yes')).rejects.toMatchObject(ownRequest);
    await expect(approvals.approve(id, { ...ben, name: 'third' }, 'yes')).rejects.toMatchObject(ownRequest);
    await make('fourth', 'admin', 'command-line');
    expect(await approvals.approve(id, asAdmin('fourth'), 'yes')).toMatchObject({ state: 'approved' });
  });

  it('are one person even if the key that one of them used is revoked by now', async () => {
    await rules.putRule('resolve', 'admin', HOUR_MS, 'root');
    const { id: key } = await make('carl', 'admin', 'root');
    const [byCarl, byRoot] = [await byAdmin('carl'), await byAdmin('root')];
    await keys().revoke(key, 'root', 'used');
    await expect(approvals.approve(byCarl.id, root, 'yes')).rejects.toMatchObject(ownRequest);
    await expect(approvals.approve(byRoot.id, asAdmin('carl'), 'yes')).rejects.toMatchObject(ownRequest);
    nowMs += 2 * HOUR_MS;
    expect(await approvals.approve((await byAdmin('root')).id, asAdmin('carl'), 'yes')).toMatchObject({ state: 'approved' });
  });

  it('with keys from the same admin are two people only if that admin could run the action alone', async () => {
    await make('ada', 'operator', 'root');
    await make('ben', 'operator', 'root');
    expect(await approvals.approve((await ask()).id, ben, 'yes')).toMatchObject({ state: 'approved' });
    expect(await approvals.approve((await ask()).id, root, 'yes')).toMatchObject({ state: 'approved' });
    await rules.putRule('resolve', 'admin', HOUR_MS, 'root');
    const { id } = await ask();
    await expect(approvals.approve(id, ben, 'yes')).rejects.toMatchObject(ownRequest);
    await expect(approvals.approve(id, root, 'yes')).rejects.toMatchObject(ownRequest);
  });
});

it('applies rules for admins to operators too, because an admin can create an operator key', async () => {
  await rules.putRule('pause', 'admin', HOUR_MS, 'root');
  expect(await rules.requiresApproval(['pause'], 'operator')).toBe(true);
});

describe('the deletion of a rule', () => {
  const rule = { action: 'resolve', role: 'operator' } as const;

  it('needs a second admin', async () => {
    const request = await approvals.requestRemoval(rule, root, 'too slow');
    const id = request?.id ?? '';
    expect(await rules.requiresApproval(['resolve'], 'operator')).toBe(true);
    await expect(approvals.approve(id, root, 'yes')).rejects.toMatchObject({ code: 'own_request' });
    await expect(approvals.approve(id, ben, 'yes')).rejects.toMatchObject({ code: 'forbidden' });
    expect(await approvals.approve(id, { name: 'boss', role: 'admin' }, 'yes')).toMatchObject({ state: 'approved' });
    expect(await rules.requiresApproval(['resolve'], 'operator')).toBe(false);
    await expect(approvals.requestRemoval(rule, root, 'again')).rejects.toMatchObject({ code: 'approval_not_found' });
  });

  it('is immediate while access control is off, because there is no second person', async () => {
    expect(await approvals.requestRemoval(rule, { name: 'local', role: 'admin' }, 'too slow')).toBeNull();
    expect(await rules.requiresApproval(['resolve'], 'operator')).toBe(false);
  });
});

it('deletes a request three months after its decision, but never a pending one', async () => {
  const decided = await ask();
  await approvals.reject(decided.id, ben, 'no');
  nowMs += 7_776_000_000;
  const waiting = await ask();
  nowMs += 1;
  expect((await approvals.list(null, '', 10)).map(({ id }) => id)).toEqual([waiting.id]);
});

it('refuses a request for an action that is not legal', async () => {
  runner.illegal = true;
  await expect(ask()).rejects.toMatchObject({ code: 'not_parked' });
  expect(await approvals.list(null, '', 10)).toEqual([]);
  expect(await auditOf()).toEqual([
    expect.objectContaining({ principal: 'ada', action: 'resolve', outcome: 'refused', code: 'not_parked' }),
  ]);
});
