import type { DataSource } from 'typeorm';
import { describeOn, inMatrix, mariadb, mysqlServer } from '../../../../../test/support/databases.js';
import { until } from '../../../../../test/support/until.js';
import { openDataSource, openOn } from '../../../test/support/data-sources.js';
import { Latch } from '../../../test/support/latch.js';
import { LocalTransactions, WorkTooLongError } from '../../index.js';

describeOn([mariadb, inMatrix(mysqlServer)], 'a read in one snapshot', (server) => {
  let dataSource: DataSource;
  let close: () => Promise<void>;

  beforeAll(async () => {
    ({ dataSource, close } = await openDataSource(openOn(server), { isolationLevel: 'READ COMMITTED' }));
  });
  afterAll(() => close());

  it('does not see what is committed meanwhile, whatever the isolation level of the service', async () => {
    const [hasRead, hasWritten] = [new Latch(), new Latch()];
    const count = 'SELECT COUNT(*) AS seats FROM seat';
    const reading = LocalTransactions.of(dataSource).read(60_000, async (manager) => {
      const before = await manager.query<unknown>(count);
      hasRead.open();
      await hasWritten.opened;
      return [before, await manager.query<unknown>(count)];
    });
    await hasRead.opened;
    await dataSource.query("INSERT INTO seat (name) VALUES ('A1')");
    hasWritten.open();
    const read = await reading;
    expect(read[1]).toEqual(read[0]);
  });

  it('ends at its time limit, also on the server', async () => {
    const slow = LocalTransactions.of(dataSource).read(300, (manager) => manager.query('SELECT SLEEP(600) AS marker'));
    await expect(slow).rejects.toThrow(WorkTooLongError);
    const running = "SELECT id FROM information_schema.PROCESSLIST WHERE info LIKE 'SELECT SLEEP(600)%'";
    await until('the statement has ended', async () => (await dataSource.query<unknown[]>(running)).length === 0);
  });
});
