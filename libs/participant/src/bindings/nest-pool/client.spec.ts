/** The `AssentClient` that `ParticipantModule` provides. */
import { setImmediate } from 'node:timers/promises';
import { AssentClient } from '@assent/client';
import { AssentModule } from '@assent/client/nest';
import { FakeCoordinator } from '@assent/testing';
import type { DynamicModule } from '@nestjs/common';
import { Test } from '@nestjs/testing';
import { ParticipantModule } from './index.js';

const keys = `whsec_${Buffer.alloc(32, 7).toString('base64')}`;
const coordinator = new FakeCoordinator({ 'shop.take': {} });
let url: string;

beforeAll(async () => {
  url = await coordinator.start();
});
afterAll(() => coordinator.stop());

/** Starts a saga with the client that a feature module receives. */
async function startSaga(imports: readonly DynamicModule[]): Promise<string> {
  const providers = [{ provide: 'injected', inject: [AssentClient], useFactory: (client: AssentClient) => client }];
  const app = await Test.createTestingModule({ imports: [...imports, { module: class Feature {}, providers }] }).compile();
  try {
    const client = app.get<AssentClient>('injected');
    expect(app.get(AssentClient)).toBe(client);
    return (await client.saga('order', { gid: 'g' }).step('shop.take', {}).run()).gid;
  } finally {
    await app.close();
  }
}

it('uses the coordinator of the participant', async () => {
  expect(await startSaga([ParticipantModule.forRoot({ name: 'shop', keys, coordinator: { urls: [url] } })])).toBe('g');
});

it('is that of AssentModule or of the application if there is one, in any order of the imports', async () => {
  const own = new AssentClient({ baseUrl: url });
  const ofApplication = [{ useValue: own }, { useFactory: () => setImmediate(own) }].map((how) => {
    return { module: class Clients {}, global: true, providers: [{ provide: AssentClient, ...how }], exports: [AssentClient] };
  });
  const participant = ParticipantModule.forRoot({ name: 'shop', keys });
  for (const other of [AssentModule.forRoot({ baseUrl: url }), ...ofApplication])
    expect([await startSaga([participant, other]), await startSaga([other, participant])]).toEqual(['g', 'g']);
  await own.close();
});

it('names the missing option if there is no coordinator', async () => {
  await expect(startSaga([ParticipantModule.forRoot({ name: 'shop', keys })])).rejects.toThrow('needs the option coordinator');
});
