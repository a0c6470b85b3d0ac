/** The providers of a Nest service that serves the saga cases, and a way to run one case against it. */
import type { AssentClient, TransactionResult } from '@assent/client';
import { Action, type BranchContext, Compensate, Saga, type SagaContext, SagaStep } from '@assent/participant';
import { Injectable } from '@nestjs/common';
import { BranchEndpoint } from '../../../libs/participant/src/service/endpoint/branch-endpoint.js';
import type { RunningService } from '../../../libs/participant/test/support/running-service.js';
import { until } from '../../support/until.js';
import type { TestCoordinator } from './coordinators.js';
import { effectsOf, type Job, reserveAll, type SagaCase, sagaCases, undoWork, work } from './saga-cases.js';

@SagaStep('shop.op')
class Op {
  @Action()
  act(job: Job, branch: BranchContext) {
    if (job.isSlow) branch.pending({ retryAfterMs: Number(job.retryAfterMs ?? 100) });
    return work(job, branch);
  }

  @Compensate()
  compensate(job: Job, branch: BranchContext) {
    undoWork(job, branch);
  }
}

/** The function of the saga `shop.deployed`, which tests replace while its sagas run. */
export const deployment: { code: (saga: SagaContext) => Promise<unknown> } = { code: async () => undefined };

@Injectable()
class Sagas {
  @Saga('shop.reserveAll')
  reserveAll(...parameters: Parameters<typeof reserveAll>) {
    return reserveAll(...parameters);
  }

  @Saga('shop.mixed')
  async mixed(_payload: object, saga: SagaContext) {
    await saga.run('nothing', () => undefined, { undo: 'none' });
    return saga.step('shop.op', { echo: await saga.run('empty', () => ({}), { undo: 'none' }) });
  }

  @Saga('shop.deployed')
  deployed(_payload: object, saga: SagaContext) {
    return deployment.code(saga);
  }
}

for (const [index, { code, schema }] of sagaCases.entries()) {
  const value = (input: never, saga: SagaContext) => code(saga, input);
  Object.defineProperty(Sagas.prototype, `case${index}`, { value });
  Saga(`shop.case${index}`, schema === undefined ? {} : { payload: schema })(Sagas.prototype, `case${index}`, { value });
}

export const shopProviders = [Op, Sagas];

export interface Shop {
  readonly service: RunningService;
  readonly coordinator: TestCoordinator;
  readonly assent: AssentClient;
  /** The client that sends signals, which may talk to another node. */
  readonly sender: AssentClient;
}

export type Ending = Pick<TransactionResult, 'status' | 'result'> & {
  readonly rejection?: { readonly code: string; readonly message: string } | undefined;
};

export function expectEnding({ expected }: SagaCase, gid: string, { status, result, rejection }: Ending): void {
  const actual = { status, result, code: rejection?.code, effects: [...effectsOf(gid)].sort() };
  if ('result' in expected) expect(actual).toEqual({ status: 'committed', ...expected });
  if (!('code' in expected)) return;
  expect(actual).toEqual({ status: 'aborted', code: expected.code, effects: [] });
  expect(rejection?.message).toMatch(expected.message ?? /./);
}

export async function untilShown({ coordinator }: Shop, gid: string, text: RegExp): Promise<void> {
  await until(`${gid} shows ${text}`, async () => text.test(JSON.stringify((await coordinator.get(`/v1/transactions/${gid}`)).body)), {
    withinMs: 60_000,
  });
}

export async function expectOnCoordinator(shop: Shop, sagaCase: SagaCase): Promise<void> {
  const { assent, sender, service } = shop;
  const { payload = {}, policy, signals = [], completes = {}, expected } = sagaCase;
  const { gid } = await assent
    .saga('case', { policy })
    .code(`shop.case${sagaCases.indexOf(sagaCase)}`, payload)
    .run();
  for (const [index, signal] of signals.entries()) await sender.signal(gid, signal.name, signal.payload, { id: `s${index}` });
  for (const [id, after] of Object.entries(completes)) {
    await untilShown(shop, gid, new RegExp(`"journal":\\[[^\\]]*"${after}"`));
    await until(`${id} is pending`, () => effectsOf(gid).has(id));
    await service.barrier.complete(gid, id);
  }
  if ('changed' in expected) {
    await untilShown(shop, gid, expected.changed);
    await assent.abort(gid, 'the test is over', { wait: 'final', timeoutMs: 60_000 });
    return;
  }
  const { status, result, decision } = await assent.wait(gid, 'final', 60_000);
  expectEnding(sagaCase, gid, { status, result, rejection: decision?.reason });
}

/** Runs a saga of two inline steps and an ordinary one, and returns the ops of the calls that the service has received for it. */
export async function opsOfMixedSaga(assent: AssentClient): Promise<readonly string[]> {
  const answer = jest.spyOn(BranchEndpoint.prototype, 'answer');
  const { gid, result } = await assent.saga('mixed').code('shop.mixed', {}).run({ wait: 'final', timeoutMs: 60_000 });
  const ops = answer.mock.calls.flatMap(([{ op, headers }]) => (headers['webhook-id']?.includes(gid) ? [op] : []));
  answer.mockRestore();
  expect(result).toEqual({ echo: {} });
  return ops;
}
