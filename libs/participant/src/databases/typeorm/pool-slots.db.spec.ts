/** Applications recognize an exhausted pool by their driver's error, although local transactions wait in the library's queue. */

import { describeOn, mainServers } from '../../../../../test/support/databases.js';
import { openOn } from '../../../test/support/data-sources.js';
import { likeHandler } from '../../../test/support/like-handler.js';
import { useApplications } from '../../../test/support/own-pool.js';
import { LocalTransactions } from '../../index.js';

const LIMITS = {
  postgres: [{ connectTimeoutMS: 2_000 }],
  mysql: [{ extra: { queueLimit: 1 } }, { extra: { waitForConnections: false } }],
};

const traitsOf = ({ name, message, code }: Error & { readonly code?: string }) => ({ name, message, code });

describeOn(mainServers, 'a local transaction on an exhausted pool', (dbms) => {
  const { connect } = useApplications(openOn(dbms));

  it.each<object>(LIMITS[dbms.type === 'postgres' ? dbms.type : 'mysql'])("throws the driver's error with %j", async (limit) => {
    const dataSource = await connect(limit);
    const transactions = LocalTransactions.of(dataSource);
    const calls = [() => likeHandler(transactions, async () => undefined), () => dataSource.query<unknown>('SELECT 1')];
    let holding: Promise<void> | undefined;
    const end = await new Promise<() => void>((begun) => {
      holding = likeHandler(transactions, () => new Promise<void>(begun));
    });

    const queued = Promise.allSettled(calls.map((call) => call()));
    const [own, drivers] = await Promise.all(calls.map((call) => call().catch(traitsOf)));
    end();
    await Promise.all([holding, queued]);

    expect(drivers).toMatchObject({ message: expect.stringMatching(/timeout|limit|available/) });
    expect(own).toEqual(drivers);
  });
});
