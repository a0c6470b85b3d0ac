import type { DataSource, EntitySubscriberInterface } from 'typeorm';
import { describeOn, inMatrix, mariadb, mysqlServer } from '../../../../../test/support/databases.js';
import { openDataSource, openOn } from '../../../test/support/data-sources.js';
import { newGid } from '../../../test/support/running-service.js';
import { LocalTransactions } from '../../index.js';

describeOn([mariadb, inMatrix(mysqlServer)], 'a statement', (server) => {
  let dataSource: DataSource;
  let close: () => Promise<void>;

  beforeAll(async () => {
    ({ dataSource, close } = await openDataSource(openOn(server)));
  });
  afterAll(() => close());

  /** Results and errors of a write, a repeated write, a read and an invalid statement. */
  const answers = () =>
    LocalTransactions.of(dataSource).run(async ({ queryRunner }) => {
      const seat = newGid();
      const write = () => queryRunner!.query('INSERT INTO seat VALUES (?)', [seat], true);
      const answered = await Promise.allSettled([
        write(),
        write(),
        queryRunner!.query("SELECT 'x' AS one", [], true),
        queryRunner!.query('?'),
      ]);
      return JSON.parse(JSON.stringify(answered).replaceAll(seat, 'seat')) as object[];
    });

  it('has the same answer whether or not a subscriber of TypeORM observes it', async () => {
    const plain = await answers();
    const seen: string[] = [];
    const subscriber: EntitySubscriberInterface = { afterQuery: ({ query }) => void seen.push(query) };
    dataSource.subscribers.push(subscriber);
    const observed = await answers();
    dataSource.subscribers.pop();
    expect(plain).toMatchObject([{ value: { affected: 1 } }, { reason: { errno: 1062 } }, { value: { records: [{ one: 'x' }] } }, {}]);
    expect(observed).toEqual(plain);
    expect(seen).toEqual(expect.arrayContaining(['START TRANSACTION', "SELECT 'x' AS one", 'COMMIT']));
  });
});
