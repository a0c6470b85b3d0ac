/** A saga that is written as code, from its begin to its end: a client, a coordinator, and a Nest service with the function. */
import { readFileSync } from 'node:fs';
import { AssentClient } from '@assent/client';
import { Action, Saga, type SagaContext, SagaStep } from '@assent/participant';
import { playSaga, refuses } from '@assent/testing';
import { Injectable, Logger } from '@nestjs/common';
import { openSqlite } from '../../libs/participant/test/support/data-sources.js';
import { runServiceOnNats } from '../../libs/participant/test/support/nats-service.js';
import { KEY, type RunningService, runService } from '../../libs/participant/test/support/running-service.js';
import { describeOnNats, startNats } from '../support/nats.js';
import { until } from '../support/until.js';
import { Catalogue, Checkout, type ShopContracts } from './support/checkout.js';
import { startCoordinator, type TestCoordinator, type TestFolder, testFolder } from './support/coordinators.js';
import { refusal, ScriptedParticipant } from './support/scripted-participant.js';

const others = ['inventory', 'payment', 'shipping', 'mail', 'points'];

/** Objects in JavaScript sort such ids. */
@Injectable()
class Countdown {
  @Saga('order.countdown')
  async count(_order: object, saga: SagaContext) {
    await Promise.all(['10', '9', 'lift-off', '8'].map((id) => saga.step('mail.thank', {}, { id })));
  }
}

@SagaStep('order.launch', { pivot: true })
class Launch {
  @Action() launch() {}
}
@Injectable()
class Space {
  @Saga('order.space')
  async fly({ pivot }: { pivot?: true }, saga: SagaContext) {
    await saga.value('fuel', () => 7);
    await saga.step('order.launch', {}, { ...(pivot && { pivot }) });
  }
}

const countDown = async (assent: AssentClient) =>
  (await assent.saga('countdown').code('order.countdown', {}).run({ wait: 'final', timeoutMs: 60_000 })).branches.map(({ id }) => id);

describe('A saga that is written as code', () => {
  let folder: TestFolder;
  let service: RunningService;
  let participant: ScriptedParticipant;
  let coordinator: TestCoordinator;
  let assent: AssentClient<ShopContracts>;

  beforeAll(async () => {
    folder = testFolder();
    participant = await ScriptedParticipant.start();
    participant.key = KEY;
    service = await runService(await openSqlite()(), { name: 'order' }, [Catalogue, Checkout, Countdown, Launch, Space]);
    coordinator = await startCoordinator(folder, {
      ASSENT_PARTICIPANTS: [`order=${await service.app.getUrl()}`, ...others.map((name) => `${name}=${participant.url}`)].join(','),
      ASSENT_PARTICIPANT_KEYS: ['order', ...others].map((name) => `${name}=${KEY}`).join(','),
    });
    assent = new AssentClient({ baseUrl: coordinator.url });
  });
  afterAll(async () => {
    await assent.close();
    await coordinator.stop();
    await service.close();
    await participant.stop();
    folder.remove();
  });
  beforeEach(() => {
    participant.reset();
    participant.on('payment.charge', 'action', ({ body }) =>
      body.includes('"ada"') ? refusal('NO_FUNDS', 'ada has 3.00') : { status: 200, body: { receipt: 'r1' } },
    );
  });

  const order = { id: 'order-7', lines: [{ sku: 'tea', quantity: 2 }] };
  const checkOut = (account: string, otherAccount?: string) =>
    assent
      .saga('checkout', { key: order.id })
      .code('order.checkout', { ...order, account, ...(otherAccount !== undefined && { otherAccount }) })
      .run({ wait: 'final', timeoutMs: 60_000 });

  it('commits when the function has returned, with its result', async () => {
    const { gid, status, result, results } = await checkOut('bob');
    expect([status, results['payment.charge']]).toEqual(['committed', { receipt: 'r1' }]);
    const charged = participant.calls.filter((call) => call.gid === gid && call.contract === 'payment.charge');
    expect(charged.map(({ body }) => JSON.parse(body) as unknown)).toEqual([{ account: 'bob', amount: result?.amount }]);
    expect(participant.heard(gid).slice(0, 3)).toEqual(['inventory.deduct action', 'payment.charge action', 'shipping.handOver action']);
    expect(participant.heard(gid).slice(3).sort()).toEqual(['mail.thank deliver', 'points.grant deliver']);
  });

  it('undoes everything if the function does not accept a refusal', async () => {
    const { gid, status, rejection, result } = await checkOut('ada');
    expect([status, result]).toEqual(['aborted', undefined]);
    expect(rejection).toMatchObject({ code: 'NO_FUNDS', message: 'ada has 3.00' });
    expect(participant.heard(gid)).toContain('inventory.deduct compensate');
  });

  it('continues if the function replaces a refused step', async () => {
    const { gid, status, branches } = await checkOut('ada', 'bob');
    expect([status, branches.map(({ id }) => id)]).toEqual([
      'committed',
      ['inventory.deduct', 'payment.charge', 'payment.charge-2', 'shipping.handOver', 'mail.thank', 'points.grant'],
    ]);
    expect(participant.heard(gid)).not.toContain('inventory.deduct compensate');
  });

  it('begins with the request that an outbox stores, and once', async () => {
    const saga = assent.saga('checkout').code('order.checkout', { ...order, account: 'bob' });
    const stored = JSON.parse(JSON.stringify(saga.request())) as { readonly gid: string };
    expect((await coordinator.post('/v1/transactions', stored)).status).toBe(202);
    expect(await saga.run({ wait: 'final' })).toMatchObject({ gid: stored.gid, status: 'committed', resumed: true });
  });

  it('keeps the order of its steps, also if their ids look like whole numbers', async () => {
    expect(await countDown(assent as unknown as AssentClient)).toEqual(['10', '9', 'lift-off', '8']);
  });

  it('is told at its first step that cannot be undone if it does not name it as the pivot', async () => {
    const warn = jest.spyOn(Logger.prototype, 'warn').mockImplementation();
    const fly = (payload: object) => (assent as unknown as AssentClient).saga('space').code('order.space', payload).run({ wait: 'final' });
    expect((await fly({ pivot: true })).status).toBe('committed');
    expect(warn).not.toHaveBeenCalled();
    expect([(await fly({})).status, (await fly({})).status]).toEqual(['committed', 'committed']);
    const told = expect.objectContaining({
      message: expect.stringMatching(/^order.launch cannot be undone.* "pivot: true"/),
      op: 'action',
    });
    expect(warn.mock.calls).toEqual([[told]]);
    warn.mockRestore();
  });

  it('refuses a payload that does not fit', async () => {
    const lines = [{ sku: 'tea', quantity: -1 }];
    const { status, rejection } = await assent
      .saga('checkout')
      .code('order.checkout', { ...order, account: 'bob', lines })
      .run({ wait: 'final' });
    expect([status, rejection?.code]).toEqual(['aborted', 'payload_invalid']);
  });
});

describeOnNats('A saga that is written as code, in a service that announces itself over NATS', () => {
  it('commits', async () => {
    const folder = testFolder();
    const nats = await startNats();
    const participant = await ScriptedParticipant.start();
    participant.key = KEY;
    const coordinator = await startCoordinator(folder, {
      ASSENT_NATS_URL: nats.url,
      ASSENT_PARTICIPANTS: ['order=registry:', ...others.map((name) => `${name}=${participant.url}`)].join(','),
      ASSENT_PARTICIPANT_KEYS: ['order', ...others].map((name) => `${name}=${KEY}`).join(','),
    });
    const announced = { name: 'order', announce: { endpoints: ['nats:'] } };
    const service = await runServiceOnNats(await openSqlite()(), nats.url, announced, [Catalogue, Checkout, Countdown]);
    const assent = new AssentClient<ShopContracts>({ baseUrl: coordinator.url });
    await until('the service is known', async () =>
      JSON.stringify((await coordinator.get('/v1/registry')).body).includes('order.checkout'),
    );
    const payload = { id: 'order-8', account: 'bob', lines: [] };
    const done = await assent.saga('checkout').code('order.checkout', payload).run({ wait: 'final', timeoutMs: 60_000 });
    expect([done.status, done.result]).toEqual(['committed', { amount: 0 }]);
    expect(await countDown(assent as unknown as AssentClient)).toEqual(['10', '9', 'lift-off', '8']);
    await assent.close();
    await service.close();
    await coordinator.stop();
    await participant.stop();
    await nats.stop();
    folder.remove();
  });
});

describe('docs/guides/code-sagas.md', () => {
  const page = readFileSync('docs/guides/code-sagas.md', 'utf8');

  it('shows the function that this suite runs', () => {
    const source = readFileSync('test/e2e/support/checkout.ts', 'utf8');
    expect(page).toContain(source.slice(source.indexOf('@Injectable()\nexport class Checkout')));
  });

  it('shows a function that passes the test of docs/guides/testing.md', async () => {
    const checkout = new Checkout(new Catalogue());
    const done = () => undefined;
    const { status, steps, rejection } = await playSaga(
      checkout.checkout.bind(checkout),
      { id: 'o1', account: 'ada', lines: [] },
      { 'inventory.deduct': done, 'payment.charge': refuses('NO_FUNDS') },
    );
    expect([status, rejection?.code, steps.length]).toEqual(['aborted', 'NO_FUNDS', 2]);
  });
});
