/** `underEveryFault` with a checkout that reaches a real branch of another application, over HTTP and with a message. */
import { sqliteOptions } from '@assent/database/sqlite';
import { type BranchContext, Cancel, Confirm, ParticipantModule, participantMigrations, TccBranch, Try } from '@assent/participant';
import { TestCoordinator } from '@assent/testing';
import { TypeOrmModule } from '@nestjs/typeorm';
import { lastValueFrom } from 'rxjs';
import { DataSource } from 'typeorm';
import { freePort } from '../support/ports.js';
import { job, reserve, Services } from './support/services.js';

@TccBranch('stock.reserve')
class Reserve {
  @Try()
  async reserve(_line: object, { manager }: BranchContext): Promise<void> {
    await manager.query('UPDATE stock SET reserved = reserved + 1');
  }

  @Confirm()
  async sell(_line: object, { manager }: BranchContext): Promise<void> {
    await manager.query('UPDATE stock SET reserved = reserved - 1, sold = sold + 1');
  }

  @Cancel()
  async release(_line: object, { manager }: BranchContext): Promise<void> {
    await manager.query('UPDATE stock SET reserved = reserved - 1');
  }
}

const services = new Services();
afterAll(() => services.stop());

it('sells both items or none', async () => {
  const coordinator = new TestCoordinator({}, { handlerTimeoutMs: 60_000 });
  const tcp = { options: { host: '127.0.0.1', port: await freePort() } };
  const importsOf = (name: string, hosts: string[]) => [
    TypeOrmModule.forRoot({ ...sqliteOptions(':memory:'), migrations: participantMigrations, migrationsRun: true, retryAttempts: 0 }),
    ParticipantModule.forRoot({ name, coordinator, isolationLevel: 'READ COMMITTED', propagation: { hosts } }),
  ];
  const stock = await services.start({ assent: null, listens: tcp, imports: importsOf('stock', []), providers: [Reserve] });
  const shop = await services.start({ assent: null, sends: tcp, imports: importsOf('shop', [stock.url]) });
  const query = (sql: string) => stock.app.get(DataSource).query<unknown>(sql);
  await query('CREATE TABLE stock AS SELECT 0 AS reserved, 0 AS sold');
  const tea = job((assent) => reserve(assent));
  const checkout = async () => {
    await lastValueFrom(shop.http.post(stock.url, tea));
    await lastValueFrom(shop.proxy.send('run', tea));
  };

  const report = await coordinator.underEveryFault({
    before: () => query('UPDATE stock SET reserved = 0, sold = 0'),
    run: () => shop.assent.globalTransaction('order', checkout, { commitsOnReturn: true, wait: 'final', timeoutMs: 60_000 }),
    async check({ transactions: [{ status }] }) {
      expect(await query('SELECT * FROM stock')).toEqual([{ reserved: 0, sold: status === 'committed' ? 2 : 0 }]);
    },
  });

  expect(report).toMatchObject({ warnings: [], neverRan: [] });
});
