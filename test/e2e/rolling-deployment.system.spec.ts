/** A rolling deployment of a service whose saga is a function: two instances, of which one runs the next version of it (docs/guides/code-sagas.md#change-the-code-while-sagas-are-running-versioning). */

import { randomUUID } from 'node:crypto';
import { Saga, type SagaContext } from '@assent/participant';
import { Injectable, type Provider } from '@nestjs/common';
import { openSqlite } from '../../libs/participant/test/support/data-sources.js';
import { KEY, type RunningService, runService } from '../../libs/participant/test/support/running-service.js';
import { itInMatrix } from '../support/databases.js';
import { until } from '../support/until.js';
import { announce, announcementOf } from './support/announcer.js';
import { startCoordinator, type TestCoordinator, type TestFolder, testFolder } from './support/coordinators.js';
import { ScriptedParticipant } from './support/scripted-participant.js';

type Code = (saga: SagaContext) => Promise<unknown>;

const others = ['inventory', 'payment', 'mail'];
const deduct: Code = (saga) => saga.step('inventory.deduct', {});
const charge: Code = (saga) => saga.step('payment.charge', {});
const invoice: Code = (saga) => saga.step('payment.invoice', {});
const thank: Code = (saga) => saga.step('mail.thank', {});

const inTurn =
  (...steps: readonly Code[]): Code =>
  async (saga) => {
    for (const step of steps) await step(saga);
  };

const current = inTurn(deduct, charge);
const next = {
  'one step more': inTurn(deduct, charge, thank),
  'another order of the steps': inTurn(charge, deduct),
  'another choice': inTurn(deduct, invoice),
};

/** An instance of the service with this version of the function. */
function checkoutBy(code: Code): Provider {
  @Injectable()
  class Checkout {
    @Saga('order.checkout')
    checkout(_order: object, saga: SagaContext) {
      return code(saga);
    }
  }
  return Checkout;
}

describe('During a rolling deployment', () => {
  let folder: TestFolder;
  let coordinator: TestCoordinator;
  let participant: ScriptedParticipant;
  let instances: Map<string, RunningService>;

  const startAssent = async () => {
    coordinator = await startCoordinator(folder, {
      ASSENT_PARTICIPANTS: ['order=registry:', ...others.map((name) => `${name}=${participant.url}`)].join(','),
      ASSENT_PARTICIPANT_KEYS: ['order', ...others].map((name) => `${name}=${KEY}`).join(','),
      // No instance falls silent by this while a test is slow.
      ASSENT_REGISTRY_SILENT_MS: '600000',
    });
  };
  const tell = async (version: string, state: 'up' | 'leaving') => {
    const endpoints = [await instances.get(version)!.app.getUrl()];
    const contracts = [{ name: 'order.checkout', ops: ['next'], schemaHash: null }];
    const said = { participant: 'order', service: 'order', instance: version, version, state, contracts, endpoints };
    expect((await announce(coordinator.url, KEY, announcementOf(said))).status).toBe(200);
  };
  const deploy = async (version: string, code: Code) => {
    instances.set(version, await runService(await openSqlite()(), { name: 'order' }, [checkoutBy(code)]));
    await tell(version, 'up');
  };
  const remove = async (version: string) => {
    await tell(version, 'leaving');
    await instances.get(version)!.close();
    instances.delete(version);
  };

  beforeEach(async () => {
    folder = testFolder();
    instances = new Map();
    participant = await ScriptedParticipant.start();
    participant.key = KEY;
    await startAssent();
    // Intervals that a test can wait for; no deadline judges a slow machine.
    const policy = {
      reason: 'tests',
      deadlineMs: null,
      forwardTimeoutMs: 1_000,
      initialIntervalMs: 20,
      maxIntervalMs: 200,
      pollIntervalMs: 50,
    };
    for (const more of [
      { name: 'busy', forwardAttempts: 1_000 },
      { name: 'parks', forwardAttempts: 3, onExhausted: 'park' },
    ])
      expect((await coordinator.post('/v1/policies', { ...policy, ...more })).status).toBe(201);
    await deploy('1.0.0', current);
  });
  afterEach(async () => {
    await coordinator.stop();
    for (const instance of instances.values()) await instance.close();
    await participant.stop();
    folder.remove();
  });

  const begin = async (policy: string) => {
    const { body } = await coordinator.post('/v1/transactions', {
      gid: randomUUID(),
      pattern: 'saga',
      policy,
      code: { contract: 'order.checkout', payload: {} },
    });
    return String(body.gid);
  };
  const read = async (gid: string) => (await coordinator.get(`/v1/transactions/${gid}?include=attempts`)).body;
  const untilStatus = (gid: string, status: string) => until(`${gid} is ${status}`, async () => (await read(gid)).status === status);
  /** What was done for a transaction; after a restart a call may come again. */
  const doneFor = (gid: string) => [...new Set(participant.heard(gid))].sort().join(', ');

  async function commitsByOneVersion(change: keyof typeof next, allowed: readonly string[]): Promise<void> {
    const beginSome = () => Promise.all(Array.from({ length: 8 }, () => begin('busy')));
    const gids = await beginSome();
    await deploy('2.0.0', next[change]);
    gids.push(...(await beginSome()));
    await coordinator.stop();
    await startAssent();
    gids.push(...(await beginSome()));
    await remove('1.0.0');
    await deploy('1.0.0', current);
    for (const gid of gids) await untilStatus(gid, 'committed');
    expect(gids.map(doneFor).filter((done) => !allowed.includes(done))).toEqual([]);
  }

  const restarts = 'to a version with %s, all sagas commit by one version, although everything restarts';
  const charged = 'inventory.deduct action, payment.charge action';
  it.each([['another choice', [charged, 'inventory.deduct action, payment.invoice action']]] as const)(restarts, commitsByOneVersion);
  itInMatrix.each([
    ['one step more', [charged, 'inventory.deduct action, mail.thank action, payment.charge action']],
    ['another order of the steps', [charged]],
  ] as const)(restarts, commitsByOneVersion);

  /** A saga that was charged by the earlier version, and continues when only the next one is left. */
  const chargedBefore = async (code: Code) => {
    let isCharged = false;
    participant.on('payment.charge', 'action', () => ({ status: isCharged ? 204 : 202 }));
    const gid = await begin('parks');
    await until('the payment is pending', () => participant.heard(gid).includes('payment.charge action'));
    await deploy('2.0.0', code);
    await remove('1.0.0');
    isCharged = true;
    return gid;
  };

  it.each(['one step more', 'another order of the steps'] as const)('sagas that ran before continue with %s', async (change) => {
    const gid = await chargedBefore(next[change]);
    await untilStatus(gid, 'committed');
    expect(participant.heard(gid).includes('mail.thank action')).toBe(change === 'one step more');
  });

  it.each([
    ['deploys a version that fits, and retries', 'committed', 'inventory.deduct action, payment.charge action'],
    [
      'resolves the function as failed',
      'aborted',
      'inventory.deduct action, inventory.deduct compensate, payment.charge action, payment.charge compensate',
    ],
  ])('a saga that the next version does not fit names the step, until an operator %s', async (repair, status, done) => {
    const gid = await chargedBefore(next['another choice']);
    const path = `/v1/transactions/${gid}`;
    await until('it is parked', async () =>
      String((await coordinator.get(`${path}/timeline`)).body.headline).includes('order.checkout is PARKED'),
    );
    expect(JSON.stringify((await read(gid)).attempts)).toContain('saga_changed the step \\"payment.charge\\" has run');
    if (status === 'committed') {
      await deploy('2.0.1', current);
      await remove('2.0.0');
      await coordinator.post(`${path}/actions/retry`, { reason: repair });
    } else {
      await coordinator.post(`${path}/actions/resolve`, { reason: repair, branch: '_initiator', op: 'next', outcome: 'failed' });
    }
    await untilStatus(gid, status);
    expect(doneFor(gid)).toBe(done);
  });
});
