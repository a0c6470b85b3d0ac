/** A service gets another name while it holds reserved goods, and keeps its database. */
import type { INestApplication } from '@nestjs/common';
import { Module } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { TypeOrmModule } from '@nestjs/typeorm';
import { Action, Cancel, Compensate, Confirm, ParticipantModule, SagaStep, TccBranch, Try } from '../../libs/participant/src/index.js';
import { type OpenedDatabase, openSqlite } from '../../libs/participant/test/support/data-sources.js';
import { freePort } from '../support/ports.js';
import { until } from '../support/until.js';
import { startCoordinator, type TestCoordinator, type TestFolder, testFolder } from './support/coordinators.js';

const keyOf = (byte: number) => `whsec_${Buffer.alloc(32, byte).toString('base64')}`;
const [SHOP_KEY, STORE_KEY] = [keyOf(7), keyOf(8)];

describe('A renamed service', () => {
  const confirmed: string[] = [];
  let folder: TestFolder;
  let database: OpenedDatabase;
  let coordinator: TestCoordinator;
  let service: INestApplication;
  let port: number;

  beforeAll(async () => {
    [folder, database, port] = [testFolder(), await openSqlite()(), await freePort()];
    const url = `http://127.0.0.1:${port}`;
    coordinator = await startCoordinator(folder, {
      ASSENT_PARTICIPANTS: `shop=${url},store=${url}`,
      ASSENT_PARTICIPANT_KEYS: `shop=${SHOP_KEY},store=${STORE_KEY}`,
    });
  });
  afterAll(async () => {
    await service.close();
    await coordinator.stop();
    await database.drop();
    folder.remove();
  });

  async function start(name: string, keys: string[], formerly?: string[]): Promise<void> {
    @TccBranch(`${name}.reserve`)
    class Reserve {
      @Try() reserve() {}
      @Confirm() sell(_payload: object, { gid }: { readonly gid: string }) {
        confirmed.push(gid);
      }
      @Cancel() release() {}
    }
    @SagaStep(`${name}.take`)
    class Take {
      @Action() take() {}
      @Compensate() putBack() {}
    }
    class Service {}
    const imports = [
      TypeOrmModule.forRoot(database.options),
      ParticipantModule.forRoot({ name, isolationLevel: 'READ COMMITTED', keys, formerly }),
    ];
    Module({ imports, providers: [Reserve, Take] })(Service);
    service = await NestFactory.create(Service, { logger: ['error'] });
    await service.listen(port, '127.0.0.1');
  }

  const saga = (contract: string) => ({ name: 'order', pattern: 'saga', branches: [{ contract }], wait: 'final', timeoutMs: 20_000 });

  it('finishes what it holds, and its history agrees with that of the coordinator', async () => {
    await start('shop', [SHOP_KEY]);
    for (let n = 0; n < 3; n += 1) expect((await coordinator.post('/v1/transactions', saga('shop.take'))).body.status).toBe('committed');
    await coordinator.post('/v1/transactions', { gid: 'held', name: 'cart', pattern: 'tcc', driver: 'initiator', branches: [] });
    const branch = { id: 'stock', contract: 'shop.reserve', run: 'coordinator', payload: {}, timeoutMs: 20_000 };
    expect((await coordinator.post('/v1/transactions/held/branches', branch)).status).toBe(201);
    await service.close();

    await start('store', [STORE_KEY, SHOP_KEY], ['shop']);
    const submitted = await coordinator.post('/v1/transactions/held/submit', { branches: ['stock'], wait: 'final', timeoutMs: 20_000 });
    expect([submitted.body.status, confirmed]).toEqual(['committed', ['held']]);
    expect((await coordinator.post('/v1/transactions', saga('store.take'))).body.status).toBe('committed');

    const begun = await coordinator.post('/v1/reconciliations', { to: new Date(Date.now() + 60_000).toISOString() });
    const run = async () => (await coordinator.get(`/v1/reconciliations/${String(begun.body.id)}`)).body;
    await until('both names are compared', async () => (await run()).state === 'finished');
    expect(await run()).toMatchObject({ findings: {}, participants: [{ compared: 5 }, { compared: 5 }] });
    expect((await coordinator.get('/v1/findings?state=open')).body.items).toEqual([]);
  });
});
