/** The TCC branches that a local transaction adds before a conflict makes it run again. */
import { AssentClient } from '@assent/client';
import { aBranch, aTransaction, ScriptedCoordinator } from '@assent/testing';
import { describeOn, postgres } from '../../../../../test/support/databases.js';
import { captureWarnings } from '../../../../../test/support/warnings.js';
import { keptLog, openPlainPool, type PlainPool, type Sql } from '../../../test/support/plain-pools.js';
import { createParticipant } from './index.js';

const CONFLICT = "DO $$ BEGIN RAISE EXCEPTION 'in the way' USING ERRCODE = '40001'; END $$";

describeOn(postgres, 'a local transaction inside a global one', (server) => {
  const coordinator = new ScriptedCoordinator();
  let plain: PlainPool;
  let shop: ReturnType<typeof createParticipant<Sql>>;
  let assent: AssentClient;

  captureWarnings('has no id');
  afterEach(() => jest.restoreAllMocks());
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

  const hold = (amount = 1, id?: string) => assent.try('bank.hold', { amount }, id === undefined ? {} : { id });

  function runTwice(work: (run: number) => Promise<unknown>): Promise<void> {
    let run = 0;
    return shop.transaction(async (tx) => {
      run += 1;
      await work(run);
      if (run === 1) await tx.query(CONFLICT);
    });
  }

  async function branchesOf(work: () => Promise<unknown>) {
    coordinator.asked.length = 0;
    await assent.globalTransaction('checkout', work);
    const registered = [...new Set(coordinator.asked.flatMap(({ body }) => body?.id ?? []))];
    return { registered, submitted: coordinator.asked.at(-1)?.body?.branches };
  }

  it('reaches the same branch in its second run if the try has an id', async () => {
    expect(await branchesOf(() => runTwice(() => hold(1, 'deposit')))).toEqual({ registered: ['deposit'], submitted: ['deposit'] });
  });

  it.each([
    ['the same', 1],
    ['another', 2],
  ])('lets the second run go on to its next item, which has %s payload', async (_what, amount) => {
    const both = ['bank.hold', 'bank.hold-2'];
    const branches = await branchesOf(() => runTwice((run) => (run === 1 ? hold(1) : hold(amount))));
    expect(branches).toEqual({ registered: both, submitted: both });
  });

  it('keeps a branch whose result the program has saved for the second run', async () => {
    const { submitted } = await branchesOf(() => runTwice((run) => (run === 1 ? hold() : assent.try('stock.reserve', {}))));
    expect(submitted).toEqual(['bank.hold', 'stock.reserve']);
  });

  it('keeps a branch if the caller handles the rollback itself', async () => {
    const failing = () => shop.transaction(() => hold().then(() => Promise.reject(new Error('no'))));
    expect((await branchesOf(() => failing().catch(() => undefined))).submitted).toEqual(['bank.hold']);
  });

  it('warns once of a try without an id, before any conflict', async () => {
    const warn = jest.spyOn(process, 'emitWarning');
    await branchesOf(() => shop.transaction(async () => [await assent.try('hall.seat', {}), await assent.try('hall.seat', {})]));
    expect(warn.mock.calls).toEqual([[expect.stringContaining('hall.seat has no id')]]);
  });

  it('does not warn of a try that a retry cannot add again', async () => {
    const warn = jest.spyOn(process, 'emitWarning');
    await branchesOf(() => assent.try('hall.box', {}));
    await branchesOf(() => shop.transaction(() => assent.try('hall.box', {}, { id: 'box' })));
    await shop.transaction(() => assent.globalTransaction('checkout', () => assent.try('hall.box', {}), { gid: 'order-1' }));
    expect(warn).not.toHaveBeenCalled();
  });
});
