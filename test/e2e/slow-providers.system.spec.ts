/** Many orders at once meet a provider that is slow, declines or is away, at a service under `SERIALIZABLE` with a pool of ten. */
import { type OpenedDatabase, openOn } from '../../libs/participant/test/support/data-sources.js';
import { endsOf, place, times } from '../propagation/support/card-orders.js';
import { CardProvider } from '../propagation/support/card-provider.js';
import { type PaymentService, startPaymentService } from '../propagation/support/payment-service.js';
import { describeOn, itAgainInMatrix, postgres, runsAllDatabases } from '../support/databases.js';
import { freePort } from '../support/ports.js';
import { until } from '../support/until.js';
import { startCoordinator, type TestCoordinator, type TestFolder, testFolder } from './support/coordinators.js';

/** More than the 64 calls that a participant gets at once. */
const HELD = runsAllDatabases ? 100 : 70;

describeOn(postgres, 'a payment service', (server) => {
  const provider = new CardProvider();
  let folder: TestFolder;
  let database: OpenedDatabase;
  let coordinator: TestCoordinator;
  let service: PaymentService & { readonly policy: string };

  beforeAll(async () => {
    database = await openOn(server)({ poolSize: 10 });
  });
  beforeEach(async () => {
    folder = testFolder();
    const port = await freePort();
    coordinator = await startCoordinator(folder, { ASSENT_PARTICIPANTS: `pay=http://127.0.0.1:${port}` });
    const options = {
      name: 'pay',
      isolationLevel: 'SERIALIZABLE' as const,
      keys: coordinator.key('pay'),
      coordinator: { urls: [coordinator.url] },
    };
    const timeouts = { forwardTimeoutMs: 10_000, endTimeoutMs: 10_000 };
    await coordinator.post('/v1/policies', { name: 'unhurried', reason: 'a slow machine must not open the breaker', ...timeouts });
    service = { ...(await startPaymentService({ provider, database: database.options, options, port })), policy: 'unhurried' };
  });
  afterEach(async () => {
    provider.answer();
    provider.isAway = false;
    await service.close();
    await coordinator.stop();
    folder.remove();
  });
  afterAll(() => database.drop());

  /** The distinct sequences of requests that the provider has received for these orders. */
  const requestsOf = (gids: readonly string[]) => [...new Set(gids.map((gid) => provider.opsOf(gid).join()))];

  async function metric(series: string): Promise<number> {
    const lines = (await (await fetch(`${coordinator.url}/metrics`)).text()).split('\n');
    return Number(lines.find((line) => line.startsWith(`${series} `))?.slice(series.length) ?? Number.NaN);
  }

  async function expectOrdinaryOrdersToCommit(): Promise<void> {
    const gids = await times(5, () => place(service, ['voucher']));
    expect(await endsOf(service, gids)).toEqual(['committed']);
    expect(await metric('assent_breaker_opened_total{participant="pay"}')).toBe(0);
  }

  it.each([
    ['card', ['voucher', 'card'], 'try,confirm', ['confirm accepted', 'try accepted']],
    ['debit', ['debit'], 'action', ['action accepted']],
  ] as const)('makes twelve charges for twelve orders at once by %s', async (_, contracts, requests, rows) => {
    provider.hold();
    const gids = await times(12, () => place(service, contracts));
    await provider.untilReached(gids);
    provider.answer();
    expect(await endsOf(service, gids)).toEqual(['committed']);
    expect(requestsOf(gids)).toEqual([requests]);
    for (const gid of gids) expect(await service.paymentsOf(gid)).toEqual(rows);
  });

  itAgainInMatrix(`commits ordinary orders while the provider holds ${HELD} payments, and then those`, async () => {
    provider.hold();
    const gids = await times(HELD, () => place(service, ['card']));
    await provider.untilReached(gids);
    await service.untilPolled(gids.at(-1)!);
    await expectOrdinaryOrdersToCommit();
    provider.answer();
    expect(await endsOf(service, gids)).toEqual(['committed']);
    expect(requestsOf(gids)).toEqual(['try,confirm']);
  });

  it('commits ordinary orders while the provider is away, and the payments after its return', async () => {
    provider.isAway = true;
    const gids = await times(30, () => place(service, ['card']));
    await until('the failing contract is throttled', async () => (await metric('assent_throttled_contracts{participant="pay"}')) === 1);
    await expectOrdinaryOrdersToCommit();
    provider.isAway = false;
    expect(await endsOf(service, gids)).toEqual(['committed']);
    expect(requestsOf(gids)).toEqual(['try,confirm']);
  });

  it('pages nobody and holds back no call if every card is declined', async () => {
    const gids = await times(30, () => place(service, ['card'], 'declined'));
    expect(await endsOf(service, gids)).toEqual(['aborted']);
    await expectOrdinaryOrdersToCommit();
    expect(requestsOf(gids)).toEqual(['try']);
    expect(await metric('assent_throttled_calls_total{participant="pay"}')).toBe(0);
    const { problems } = (await coordinator.get('/v1/now')).body;
    expect(problems).not.toContainEqual(expect.objectContaining({ severity: 'critical' }));
    expect(problems).not.toContainEqual(expect.objectContaining({ participant: 'pay' }));
    expect(service.errors).toEqual([]);
  });
});
