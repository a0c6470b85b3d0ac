/**
 * What a service has stored with a released build in its outbox and its inbox: messages that wait, one that was too large for NATS, one behind
 * it, and one that a handler could not handle. Today's library goes on with them. `record.mjs` does not record `outbox.sqlite.gz`: it is the
 * database of a small service with the contract and the consumer below, which was stopped while NATS and the coordinator were away.
 */
import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import {
  Cancel,
  Confirm,
  OnMessage,
  OutboxModule,
  OutcomesModule,
  openDataSource,
  outboxMigrations,
  outcomeMigrations,
  ParticipantModule,
  participantMigrations,
  type ServiceEvent,
  TccBranch,
  Try,
} from '@assent/participant';
import type { INestApplication } from '@nestjs/common';
import { Test } from '@nestjs/testing';
import { TypeOrmModule } from '@nestjs/typeorm';
import { startCoordinator, type TestCoordinator, type TestFolder, testFolder } from '../e2e/support/coordinators.js';
import { describeOnNats, type NatsServer, startNats } from '../support/nats.js';
import { freePort } from '../support/ports.js';
import { until } from '../support/until.js';

const folders = readdirSync(__dirname).filter((name) => existsSync(join(__dirname, name, 'outbox.sqlite.gz')));
const operatorKey = 'the key of the operators';

@TccBranch('shop.reserve')
class Reserve {
  @Try()
  reserve(): void {}
  @Confirm()
  sell(): void {}
  @Cancel()
  release(): void {}
}

class Warehouse {
  readonly handled: number[] = [];

  @OnMessage('placed', { consumer: 'wh' })
  handle({ payload }: ServiceEvent<{ readonly n: number }>): void {
    this.handled.push(payload.n);
  }
}

describeOnNats('what a service has stored', () => {
  let folder: TestFolder;
  let nats: NatsServer;
  let coordinator: TestCoordinator;
  let app: INestApplication;

  beforeAll(async () => {
    folder = testFolder();
    nats = await startNats();
  });
  afterEach(async () => {
    await app.close();
    await coordinator.stop();
  });
  afterAll(async () => {
    await nats.stop();
    folder.remove();
  });

  async function open(build: string): Promise<void> {
    const database = join(folder.path, 'shop.sqlite');
    writeFileSync(database, gunzipSync(readFileSync(join(__dirname, build, 'outbox.sqlite.gz'))));
    const port = await freePort();
    coordinator = await startCoordinator(folder, { ASSENT_PARTICIPANTS: `shop=http://127.0.0.1:${port}` });
    const migrations = [...participantMigrations, ...outcomeMigrations, ...outboxMigrations];
    const options = { type: 'better-sqlite3', database, enableWAL: true, migrations, migrationsRun: true } as const;
    const servers = [`127.0.0.1:${nats.port}`];
    const module = await Test.createTestingModule({
      imports: [
        TypeOrmModule.forRootAsync({ useFactory: () => options, dataSourceFactory: openDataSource }),
        ParticipantModule.forRoot({
          name: 'shop',
          isolationLevel: 'READ COMMITTED',
          keys: coordinator.key('shop'),
          coordinator: { urls: [coordinator.url] },
        }),
        OutboxModule.forRoot({ nats: { servers }, operatorKey }),
        OutcomesModule.forRoot({ name: 'shop', nats: { servers }, operatorKey }),
      ],
      providers: [Reserve, Warehouse],
    }).compile();
    app = module.createNestApplication({ logger: false });
    await app.listen(port, '127.0.0.1');
  }

  async function order(path: string): Promise<number> {
    const headers = { authorization: `Bearer ${operatorKey}` };
    return (await fetch(`${await app.getUrl()}/assent/${path}`, { method: 'POST', headers })).status;
  }

  it.each(folders)('with the build %s goes on', async (build) => {
    await open(build);
    const { handled } = app.get(Warehouse);
    await until('the waiting transaction is committed', async () => {
      return (await coordinator.get('/v1/transactions/waits')).body.status === 'committed';
    });
    await until('the waiting event is handled', () => handled.includes(5));
    expect(await order('dead-letters/wh/poison:0/replay')).toBeLessThan(300);
    expect(await order('outbox/placed/too-large/republish')).toBeLessThan(300);
    await until('the event behind the large one is handled', () => handled.includes(3));
    expect(handled).toEqual([5, 4, 2, 3]);
  });
});
