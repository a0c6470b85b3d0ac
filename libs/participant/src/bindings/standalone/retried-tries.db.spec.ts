/** The TCC branches that a local transaction adds before a conflict makes it run again. */
import { AssentClient } from '@assent/client';
import { RepeatableWorkError } from '@assent/context';
import { aBranch, aTransaction, ScriptedCoordinator } from '@assent/testing';
import { describeOnPostgres } from '../../../../../test/support/databases.js';
import { keptLog, openPlainPool, type PlainPool, type Sql } from '../../../test/support/plain-pools.js';
import { createParticipant } from './index.js';

const CONFLICT = "DO $$ BEGIN RAISE EXCEPTION 'in the way' USING ERRCODE = '40001'; END $$";

describeOnPostgres('a local transaction inside a global one', (server) => {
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

  it('reaches the same branches in its second run, and leaves earlier and later ones alone', async () => {
    const all = ['bank.hold', 'bank.hold-2', 'bank.hold-3', 'bank.hold-4'];
    const branches = await branchesOf(async () => {
      await hold();
      await runTwice(async () => [await hold(), await hold()]);
      await hold();
    });
    expect(branches).toEqual({ registered: all, submitted: all });
  });

  it.each([
    ['payload', (run: number) => hold(run), ['bank.hold', 'bank.hold-2']],
    ['id', (run: number) => hold(1, `order-${run}`), ['order-1', 'order-2']],
  ])('does not submit the first branch if the second run has another %s', async (_what, work, registered) => {
    expect(await branchesOf(() => runTwice(work))).toEqual({ registered, submitted: registered.slice(1) });
  });

  it('keeps a branch whose result the program has saved for the second run', async () => {
    const { submitted } = await branchesOf(() => runTwice((run) => (run === 1 ? hold() : assent.try('stock.reserve', {}))));
    expect(submitted).toEqual(['bank.hold', 'stock.reserve']);
  });

  it('keeps a branch if the caller handles the rollback itself', async () => {
    const failing = () => shop.transaction(() => hold().then(() => Promise.reject(new Error('no'))));
    expect((await branchesOf(() => failing().catch(() => undefined))).submitted).toEqual(['bank.hold']);
  });

  it('refuses a try from code that the first run has left running', async () => {
    let resume = (): void => undefined;
    const resumed = new Promise<void>((resolve) => {
      resume = resolve;
    });
    const tries: Promise<unknown>[] = [];
    const { registered } = await branchesOf(async () => {
      await runTwice(async () => tries.push(resumed.then(() => hold()).catch((error: unknown) => error)));
      resume();
      await Promise.all(tries);
    });
    expect([registered, await tries[0]]).toEqual([['bank.hold'], expect.any(RepeatableWorkError)]);
  });
});
