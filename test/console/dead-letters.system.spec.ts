/** An event that a real service cannot handle, on its way from the coordinator through NATS to the console, and its replay. */
import { Injectable } from '@nestjs/common';
import { FastifyAdapter, type NestFastifyApplication } from '@nestjs/platform-fastify';
import { Test } from '@nestjs/testing';
import { getDataSourceToken } from '@nestjs/typeorm';
import { OnOutcome, OutcomesModule, outcomeMigrations, ParticipantModule } from '../../libs/participant/src/index.js';
import { migrations, openDataSource, openSqlite } from '../../libs/participant/test/support/data-sources.js';
import { runCommand } from '../support/coordinator/run-command.js';
import { describeOnNats, type NatsServer, startNats } from '../support/nats.js';
import { freePort } from '../support/ports.js';
import { describeInBrowser, START_WITHIN_MS, Stage } from './support/stage.js';

const operatorKey = 'the-key-of-the-operators';

@Injectable()
class Warehouse {
  isClosed = true;

  @OnOutcome('checkout', { consumer: 'packing' })
  pack({ status }: { readonly status: string }): void {
    if (this.isClosed && status === 'committed') throw new Error('the warehouse is closed');
  }
}

function deadLetters(): void {
  let nats: NatsServer;
  let stage: Stage;
  let database: Awaited<ReturnType<typeof openDataSource>>;
  let app: NestFastifyApplication;
  let url: string;
  beforeAll(async () => {
    nats = await startNats();
    const port = await freePort();
    url = `http://127.0.0.1:${port}`;
    stage = await Stage.start({ ASSENT_NATS_URL: nats.url, ASSENT_PARTICIPANTS: `warehouse=${url}` });
    database = await openDataSource(openSqlite(), { migrations: [...migrations, ...outcomeMigrations] });
    const source = { provide: getDataSourceToken(), useValue: database.dataSource };
    const imports = [
      { module: class Database {}, global: true, providers: [source], exports: [source] },
      ParticipantModule.forRoot({ name: 'warehouse', isolationLevel: 'READ COMMITTED', keys: stage.assent.key('warehouse') }),
      OutcomesModule.forRoot({ name: 'warehouse', nats: { servers: [nats.url] }, operatorKey, retry: { attempts: 1 } }),
    ];
    const module = await Test.createTestingModule({ imports, providers: [Warehouse] }).compile();
    app = module.createNestApplication(new FastifyAdapter(), { logger: false });
    await app.listen(port, '127.0.0.1');
  }, START_WITHIN_MS);
  afterAll(async () => {
    await app.close();
    await stage.stop();
    await nats.stop();
    await database.close();
  });

  it('are on Now and on the page of their service, until the command that the page names has replayed them', async () => {
    await stage.post('/v1/transactions', { gid: 'order-1', name: 'checkout', pattern: 'tcc', driver: 'initiator', branches: [] });
    await stage.post('/v1/transactions/order-1/submit', { branches: [] });
    const { page, complaints } = await stage.visit(stage.keys.eve);
    await page.locator('.headline', { hasText: 'warehouse has 1 dead letter' }).waitFor();
    await page.getByRole('link', { name: 'Open warehouse' }).click();
    await page.getByText('Dead letters do not take effect').waitFor();
    await page.getByRole('row', { name: /^warehouse events wait/ }).waitFor();

    const [, ...command] = (await page.locator('.letters code').innerText()).split(' ');
    const run = (...args: string[]) => runCommand({ ASSENT_OPERATOR_KEY: operatorKey }, ...args);
    expect((await run(...command)).lines.join('\n')).toContain('the warehouse is closed');
    app.get(Warehouse).isClosed = false;
    expect((await run('dead-letters', 'replay', '--all', '--service', url)).code).toBe(0);

    await page.locator('.letters', { hasText: /^none/ }).waitFor();
    expect(await page.locator('main').innerText()).not.toContain('1 dead letter');
    expect(complaints).toEqual([]);
  });
}

describeInBrowser('In the console', () => describeOnNats('dead letters', deadLetters));
