/** What the client does inside a local transaction, which may run again after a deadlock. */
import { RepeatableWorkError, runRepeatable } from '@assent/context';
import { aTransaction, ScriptedCoordinator } from '../../../test/support/coordinator/scripted-coordinator.js';
import { captureWarnings } from '../../../test/support/warnings.js';
import { AssentClient } from './assent-client.js';
import { assentFetch } from './global/assent-fetch.js';

captureWarnings('has no database that Assent can see');

describe('the client inside a local transaction', () => {
  const lines = [{ sku: 'tea', quantity: 2 }];
  let coordinator: ScriptedCoordinator;
  let assent: AssentClient;

  beforeEach(async () => {
    coordinator = new ScriptedCoordinator();
    assent = new AssentClient({ baseUrl: await coordinator.start() });
  });
  afterEach(async () => {
    await assent.close();
    await coordinator.stop();
  });

  it('tells the outbox who chose the gid of a builder, whatever its form', () => {
    const generated = assent.saga('checkout');
    expect([generated.hasGeneratedGid, assent.saga('checkout', { gid: generated.gid }).hasGeneratedGid]).toEqual([true, false]);
  });

  it('refuses to begin a transaction without a gid, because a repetition would begin another one', async () => {
    const commands: (() => Promise<unknown>)[] = [
      () => assent.saga('checkout').step('inventory.reserve', { lines }).run(),
      () => assent.begin({ name: 'checkout', pattern: 'saga', branches: [] }),
      () => assent.globalTransaction('checkout', () => Promise.resolve()),
      () => assentFetch('http://127.0.0.1:1', { method: 'post' }),
    ];
    for (const command of commands) await expect(runRepeatable(command)).rejects.toThrow(RepeatableWorkError);
    expect(coordinator.asked).toEqual([]);
    coordinator.willAnswer({ status: 200, body: aTransaction('committed') });
    expect((await runRepeatable(() => assent.get('g1')))?.status).toBe('committed');
  });

  it('begins and changes transactions with a gid, because a repetition concerns the same one', async () => {
    coordinator.willAnswerFromNowOn({ status: 200, body: aTransaction('committed') });
    const before = assent.saga('checkout').step('inventory.reserve', { lines });
    const commands: (() => Promise<unknown>)[] = [
      () => assent.tcc('checkout', { gid: 'g1' }).branch('inventory.reserve', { lines }).run(),
      () => assent.globalTransaction('checkout', () => Promise.resolve(), { gid: 'g2' }),
      () => before.run(),
      () => assent.abort('g1', 'changed my mind'),
    ];
    for (const command of commands) await runRepeatable(command);
    const gids = coordinator.asked.flatMap(({ body }) => body?.gid ?? []);
    expect(gids).toEqual(['g1', 'g2', before.request().gid]);
  });
});
