/** A service that has the URLs of two nodes, and a function that returns its key. */
import { AssentClient } from '@assent/client';
import { AssentModule } from '@assent/client/nest';
import { LocalTransactions, Outbox, OutboxModule, outboxMigrations, ParticipantModule } from '@assent/participant';
import { FastifyAdapter, type NestFastifyApplication } from '@nestjs/platform-fastify';
import { Test } from '@nestjs/testing';
import { TypeOrmModule } from '@nestjs/typeorm';
import { migrations, type OpenedDatabase, openSqlite } from '../../libs/participant/test/support/data-sources.js';
import { KEY } from '../../libs/participant/test/support/running-service.js';
import { coordinatorServer, describeOn, mariadb, type TestDatabase } from '../support/databases.js';
import { freePort } from '../support/ports.js';
import { startTcpProxy, type TcpProxy } from '../support/tcp-proxy.js';
import { until } from '../support/until.js';
import { startCoordinator, type TestCoordinator, testFolder } from './support/coordinators.js';
import { deployment, shopProviders } from './support/saga-service.js';

const VALID = `assent_${'v'.repeat(43)}`;
const EXPIRED = `assent_${'e'.repeat(43)}`;

describeOn(mariadb, 'A service with two nodes', () => {
  const folder = testFolder();
  let store: TestDatabase;
  let first: TestCoordinator;
  let second: TestCoordinator;
  let port: number;

  beforeAll(async () => {
    store = await coordinatorServer.createDatabase();
    port = await freePort();
    const environment = {
      ASSENT_DATABASE_URL: store.url,
      ASSENT_AUTH: 'on',
      ASSENT_API_KEYS: `shop:service=${VALID}`,
      ASSENT_PARTICIPANTS: `shop=http://127.0.0.1:${port}`,
      ASSENT_PARTICIPANT_KEYS: `shop=${KEY}`,
    };
    first = await startCoordinator(folder, { ...environment, ASSENT_NODE_NAME: 'first' });
    second = await startCoordinator(folder, { ...environment, ASSENT_NODE_NAME: 'second' });
    deployment.code = async () => 'done';
  });
  afterAll(async () => {
    await Promise.all([first.stop(), second.stop()]);
    await store.drop();
    folder.remove();
  });

  describe.each([
    ['ParticipantModule', []],
    ['AssentModule', [AssentModule.forRoot()]],
  ])('and the client of %s', (module, clientModules) => {
    let toFirst: TcpProxy;
    let database: OpenedDatabase;
    let app: NestFastifyApplication;
    let assent: AssentClient;
    let apiKey: string;

    beforeEach(async () => {
      apiKey = VALID;
      toFirst = await startTcpProxy(Number(new URL(first.url).port));
      database = await openSqlite()({ migrations: [...migrations, ...outboxMigrations] });
      const coordinator = { urls: [`http://127.0.0.1:${toFirst.port}`, second.url], key: async () => apiKey };
      const imports = [
        TypeOrmModule.forRoot({ ...database.options, retryAttempts: 0 }),
        ParticipantModule.forRoot({ name: 'shop', isolationLevel: 'READ COMMITTED', keys: KEY, coordinator }),
        OutboxModule.forRoot({ mode: 'development' }),
        ...clientModules,
      ];
      const compiled = await Test.createTestingModule({ imports, providers: shopProviders }).compile();
      app = compiled.createNestApplication<NestFastifyApplication>(new FastifyAdapter(), { logger: false });
      await app.listen(port, '127.0.0.1');
      assent = app.get(AssentClient);
    });
    afterEach(async () => {
      await app.close();
      await toFirst.close();
      await database.drop();
    });

    const order = (key?: string) => assent.saga('order', { key }).code('shop.deployed', {});
    const committed = (gid: string) => until(`${gid} commits`, async () => (await assent.get(gid))?.status === 'committed');

    it('starts a transaction once, although the first node stores it and loses its response', async () => {
      toFirst.loseAcknowledgements(Number.POSITIVE_INFINITY, (packet) => packet.includes('shop.deployed'));
      const { gid, resumed } = await order(module).run();
      await committed(gid);
      const { items } = await assent.list({ key: module });
      expect(items).toMatchObject([{ gid }]);
      expect(resumed).toBeUndefined();
      expect(toFirst.lostAcknowledgements).toBe(1);
    });

    it('sends its renewed key to the second node, from the client and from the outbox', async () => {
      // A connection that is accepted and then cut would leave the outcome unknown.
      await toFirst.close();
      apiKey = EXPIRED;
      const saga = order();
      await expect(saga.run()).rejects.toMatchObject({ status: 401 });
      apiKey = VALID;
      await app.get(LocalTransactions).run((manager) => app.get(Outbox).begin(manager, saga));
      await committed(saga.gid);
    });
  });
});
