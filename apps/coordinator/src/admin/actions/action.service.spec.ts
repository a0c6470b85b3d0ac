/** What the service passes to the engine, which only records it. */
import { type ActionPreview, EngineError, type OperatorAction } from '@assent/engine';
import { shippedPolicies, type TransactionView } from '@assent/protocol';
import { ApiError } from '../../rest/errors.js';
import { type EngineHandle, StoreHandle } from '../../rest/handles.js';
import type { BranchRules } from '../../transactions/branch-rules.js';
import { Policies } from '../../transactions/policies.js';
import { ActionService } from './action.service.js';
import type { ApprovalRules } from './approval-rules.js';

const before = { gid: 'g', version: 7, status: 'aborting', branches: [] } as unknown as TransactionView;
const ann = { name: 'ann', role: 'operator' } as const;
const noRules = { requiredApproval: async () => null } as unknown as ApprovalRules;

/** A service over these operations of the engine. */
function serviceOver(engine: object): ActionService {
  const handle = { get: () => ({ currentGid: async (gid: string) => gid, ...engine }) } as unknown as EngineHandle;
  const store = new StoreHandle();
  return new ActionService(store, handle, new Policies(store, handle), {} as BranchRules, noRules);
}
const previewed = { effect: null, unchanged: null, aborts: false, payloads: new Map<string, string>() };
const byAnn = { requestedBy: ann, approvedBy: null, idempotencyKey: 'k' } as const;

/** A service whose engine returns this preview, and what the engine received. */
function aService(preview: ActionPreview) {
  const done: OperatorAction[] = [];
  let seals = 0;
  const operatorActions = {
    previewAction: async () => preview,
    seal: async () => {
      seals += 1;
      return { kind: 'answered', report: { op: 'cancel', outcome: 'none', sealed: true } };
    },
    runAction: async (_gid: string, operatorAction: OperatorAction) => {
      done.push(operatorAction);
      return { kind: 'done', view: before };
    },
  };
  const service = serviceOver(operatorActions);
  const settle = () =>
    service.perform(
      'deed-1',
      { gid: 'g', action: 'resolve', reason: 'seen at the bank', version: null, parameters: {} },
      { branch: 'a', op: 'cancel', outcome: 'succeeded' },
      byAnn,
    );
  return { done, service, settle, seals: () => seals };
}

describe('Resolving an op by hand', () => {
  it('seals it at the participant first', async () => {
    const { done, settle, seals } = aService({ ...previewed, refusal: null, before, after: before });
    await settle().catch(() => undefined);
    expect([seals(), done[0]]).toEqual([1, expect.objectContaining({ ifVersion: null, metadata: { seal: 'sealed' } })]);
  });

  it('never resolves it unsealed, even if it parks just after the preview', async () => {
    const { done, settle, seals } = aService({
      ...previewed,
      refusal: { code: 'not_parked', detail: 'It is not parked.' },
      before,
      after: null,
    });
    await settle().catch(() => undefined);
    expect([seals(), done[0]]).toEqual([0, expect.objectContaining({ ifVersion: 7 })]);
  });
});

it('passes the reason of an abort on unchanged, however long', async () => {
  const { done, service } = aService({ ...previewed, refusal: null, before, after: before });
  const abort = (reason: string) =>
    service
      .perform(`deed-${reason.length}`, { gid: 'g', action: 'abort', reason, version: null, parameters: {} }, {}, byAnn)
      .catch(() => undefined);
  const reason = `${'😀'.repeat(900)} once the bank has agreed`;
  await abort(reason);
  const messages = done.map(({ spec }) => (spec.kind === 'abort' ? spec.message : null));
  expect(messages).toEqual([reason]);
});

describe('An action that waits for an approval', () => {
  const requested = { gid: 'g', reason: 'the bank has called', version: null };

  /** A service with the shipped policies and a parked `confirm` of the branch `debit`. */
  function aServiceOf(choices: () => Promise<object>): ActionService {
    const latestPolicy = async (name: string) => shippedPolicies.find((one) => one.name === name) ?? null;
    return serviceOver({ choices, latestPolicy, previewAction: async () => ({ ...previewed, refusal: null, before, after: before }) });
  }
  const parked = async () => ({ choices: [{ kind: 'resolve', targets: [{ branch: 'debit', op: 'confirm' }] }] });

  it('is stored with its op and the version of the policy', async () => {
    const service = aServiceOf(parked);
    const resolve = { branch: 'debit', outcome: 'succeeded' };
    await expect(service.complete({ ...requested, action: 'resolve', parameters: resolve })).rejects.toMatchObject({ code: 'op_required' });
    const given = { ...resolve, op: 'cancel' };
    expect((await service.complete({ ...requested, action: 'resolve', parameters: given })).parameters).toEqual(given);
    expect((await service.complete({ ...requested, action: 'change-policy', parameters: { policy: 'patient' } })).parameters).toEqual({
      policy: { name: 'patient', version: 1 },
    });
  });

  it('is refused with an error of the API if the transaction does not exist, so that it can be audited', async () => {
    const service = aServiceOf(() => Promise.reject(new EngineError('not_found', 'There is no transaction g.')));
    const resolve = { ...requested, action: 'resolve', parameters: { branch: 'debit', outcome: 'succeeded' } };
    await expect(service.preview(resolve, ann)).rejects.toBeInstanceOf(ApiError);
    await expect(service.complete(resolve)).rejects.toBeInstanceOf(ApiError);
  });
});
