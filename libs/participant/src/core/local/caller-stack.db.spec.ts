/** The frames of an SQL error that the log and the console show. */
import { thrownOf } from '@assent/context';
import type { EntityManager } from 'typeorm';
import { describeOn, mainServers, postgres, sqlites } from '../../../../../test/support/databases.js';
import { openOn } from '../../../test/support/data-sources.js';
import { keptLog, openPlainPool } from '../../../test/support/plain-pools.js';
import { KEY } from '../../../test/support/running-service.js';
import { Shelf, TRANSACTIONAL, useScriptedService } from '../../../test/support/scripted-service.js';
import { createParticipant } from '../../bindings/standalone/index.js';

async function restock(send: () => Promise<unknown>): Promise<void> {
  await send();
}

const framesOf = (failing: Promise<unknown>) => failing.catch((error: unknown) => thrownOf(error).stack?.join('\n'));

describeOn([sqlites, mainServers], 'the stack of an SQL error', (dbms) => {
  const open = openOn(dbms);

  describe.each([{}, TRANSACTIONAL])('with the options %j', (options) => {
    const service = useScriptedService(open, options);
    const writerFor = (manager: EntityManager) => (options === TRANSACTIONAL ? service.dataSource.manager : manager);

    it.each<[string, (manager: EntityManager) => Promise<unknown>]>([
      ['a query', (manager) => manager.query('SELECT missing FROM shelf')],
      ["a repository's read", () => service.shelves.createQueryBuilder().where('missing = 1').getMany()],
      ['an insert', (manager) => writerFor(manager).insert(Shelf, { sku: 'tea', units: 1 })],
      ['a save', (manager) => writerFor(manager).save(Shelf, { sku: 'mug' })],
    ])('shows the function that awaits %s', async (_, send) => {
      const frames = await framesOf(service.transactions.run((manager) => restock(() => send(manager))));
      expect(frames).toContain('restock');
    });
  });
});

describeOn(postgres, 'the stack of an SQL error on a guarded pool', (server) => {
  it('shows the function that awaits the statement', async () => {
    const plain = await openPlainPool(server);
    const participant = createParticipant({ name: 'shop', keys: KEY, database: plain.database, logger: keptLog() });
    const frames = await framesOf(participant.transaction((tx) => restock(() => tx.query('SELECT missing'))));
    await participant.stop();
    await plain.close();
    expect(frames).toContain('restock');
  });
});
