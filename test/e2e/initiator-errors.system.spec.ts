/** Who can read the error that has aborted a `globalTransaction`. */
import { AssentClient, newGid } from '@assent/client';
import { createParticipant } from '@assent/participant/standalone';
import { GlobalTransactionEntity, openTransactionStore } from '@assent/store';
import { makeParticipantKey } from '@assent/transport';
import { makeApiKey } from '../../apps/coordinator/src/rest/access/index.js';
import { runCommand } from '../support/coordinator/run-command.js';
import { captureConsole, captureWarnings } from '../support/warnings.js';
import { databaseOf, send, startCoordinator, type TestCoordinator, testFolder } from './support/coordinators.js';

const keys = { root: makeApiKey(), eve: makeApiKey(), shop: makeApiKey() };
const SECRET = 'no row for ada@example.com';

captureWarnings('In the global transaction');
captureConsole('warn', 'In the global transaction');

async function failIn(client: AssentClient): Promise<string> {
  const [gid, error] = [newGid(), new TypeError(SECRET)];
  await expect(client.globalTransaction('checkout', () => Promise.reject(error), { gid })).rejects.toBe(error);
  await client.close();
  return gid;
}

describe.each(['production', 'development'])("an initiator's error in %s", (mode) => {
  const folder = testFolder();
  let assent: TestCoordinator;
  async function start(): Promise<void> {
    const ASSENT_API_KEYS = `eve:viewer=${keys.eve},root:admin=${keys.root},shop:service=${keys.shop}`;
    assent = await startCoordinator(folder, { ASSENT_MODE: mode, ASSENT_AUTH: 'on', ASSENT_API_KEYS });
  }
  beforeAll(start);
  afterAll(async () => {
    await assent.stop();
    folder.remove();
  });

  const clientWith = (errorDetails?: 'sent' | 'withheld') => new AssentClient({ baseUrl: assent.url, key: keys.shop, errorDetails });
  const read = async (path: string, key: string) => (await send(assent.url, 'GET', `/v1/${path}`, undefined, { 'x-api-key': key })).body;

  async function isShown(gid: string, key: string): Promise<boolean> {
    const own = ['?include=audit', '/timeline', '/actions', '/wait?until=final'].map((rest) => `transactions/${gid}${rest}`);
    return JSON.stringify(
      await Promise.all((key === keys.eve ? [...own, 'transactions', 'overview'] : own).map((path) => read(path, key))),
    ).includes(SECRET);
  }

  it.each([
    [undefined, mode === 'development'],
    ['sent', true],
    ['withheld', false],
  ] as const)('with errorDetails %s reaches operators (%s), and never viewers', async (errorDetails, isSent) => {
    const gid = await failIn(clientWith(errorDetails));
    expect(await isShown(gid, keys.root)).toBe(isSent);
    expect(await isShown(gid, keys.eve)).toBe(false);
  });

  it.each(['sent', 'withheld'] as const)("follows the participant's option %s", async (errorDetails) => {
    const coordinator = { urls: [assent.url], key: keys.shop };
    const gid = await failIn(createParticipant({ name: 'shop', keys: makeParticipantKey(), coordinator, errorDetails }).client);
    expect(await isShown(gid, keys.root)).toBe(errorDetails === 'sent');
  });

  it('is the last error of the timeline until it is erased, which keeps the kind', async () => {
    const gid = await failIn(clientWith('sent'));
    const timeline = () => read(`transactions/${gid}/timeline`, keys.root);
    expect(await timeline()).toMatchObject({ lastError: { error: { thrown: { name: 'TypeError', message: SECRET } } } });
    await runCommand({ ASSENT_URL: assent.url, ASSENT_KEY: keys.root }, 'erase', gid, '--reason', 'test');
    expect(await isShown(gid, keys.root)).toBe(false);
    expect(await timeline()).toMatchObject({ abortKind: 'error' });
  });

  it('is erased even if a stored erasure has covered only the rest', async () => {
    const gid = await failIn(clientWith('sent'));
    await read(`transactions/${gid}/wait?until=final`, keys.root);
    await assent.stop();
    const { store, dataSource } = await openTransactionStore({ url: databaseOf(folder), leaseMs: 60_000 });
    const { definition } = await dataSource.manager.findOneByOrFail(GlobalTransactionEntity, { gid });
    await dataSource.manager.update(GlobalTransactionEntity, { gid }, { definition: definition.replace('{', '{"isErased":true,') });
    await store.close();
    await start();
    const erase = () => send(assent.url, 'POST', `/v1/transactions/${gid}/erase`, { reason: 'test' }, { 'x-api-key': keys.root });
    expect([(await erase()).body, (await erase()).body]).toMatchObject([{ outcome: 'done' }, { outcome: 'repeated' }]);
    expect(await isShown(gid, keys.root)).toBe(false);
  });
});
