/** A local transaction cannot add a TCC branch, because a conflict would repeat the try, and a rollback would not undo it. */
import { AssentClient } from '@assent/client';
import { aBranch, aTransaction, ScriptedCoordinator } from '../../../../../test/support/coordinator/scripted-coordinator.js';
import { describeOn, postgres } from '../../../../../test/support/databases.js';
import { keptLog, openPlainPool, type PlainPool, type Sql } from '../../../test/support/plain-pools.js';
import { createParticipant } from './index.js';

const CONFLICT = "DO $$ BEGIN RAISE EXCEPTION 'in the way' USING ERRCODE = '40001'; END $$";

describeOn(postgres, 'a local transaction inside a global one', (server) => {
  const coordinator = new ScriptedCoordinator();
  let plain: PlainPool;
  let shop: ReturnType<typeof createParticipant<Sql>>;
  let assent: AssentClient;

  beforeAll(async () => {
    plain = await openPlainPool(server);
    shop = createParticipant({ name: 'shop', keys: [], database: plain.database, logger: keptLog() });
    await shop.start();
    assent = new AssentClient({ baseUrl: await coordinator.start() });
    coordinator.willAnswerFromNowOn({ status: 200, body: aTransaction('active', { branch: aBranch('any', 'succeeded') }) });
  });
  afterAll(async () => {
    await Promise.all([shop.stop(), assent.close()]);
    await Promise.all([coordinator.stop(), plain.close()]);
  });

  beforeEach(() => {
    coordinator.asked.length = 0;
  });

  const order = (work: () => Promise<unknown>) => assent.globalTransaction('checkout', work, { commitsOnReturn: true });
  const registered = () => coordinator.asked.flatMap(({ body }) => body?.id ?? []);

  it.each([{}, { id: 'deposit' }])('refuses a try with the options %j before it is sent', async (options) => {
    const ordered = order(() => shop.transaction(() => assent.try('bank.hold', {}, options)));
    await expect(ordered).rejects.toThrow('Code inside a local transaction cannot add a branch');
    expect(registered()).toEqual([]);
  });

  it('keeps the one branch that was added before it, although it runs twice', async () => {
    const work = jest.fn<Promise<unknown>, [Sql]>().mockImplementationOnce((tx) => tx.query(CONFLICT));
    await order(() => assent.try('bank.hold', {}).then(() => assent.outsideTransaction(() => shop.transaction(work, { retry: true }))));
    expect(work).toHaveBeenCalledTimes(2);
    expect(registered()).toEqual(['bank.hold']);
  });
});
