/** External branches with a real coordinator, on each way by which a call reaches a service, and on each version of Nest. */
import { readFileSync } from 'node:fs';
import type { IncomingMessage, Server } from 'node:http';
import { join } from 'node:path';
import { type OpenedDatabase, openSqlite } from '../../libs/participant/test/support/data-sources.js';
import { callAt } from '../../libs/participant/test/support/plain-pools.js';
import { newGid } from '../../libs/participant/test/support/running-service.js';
import { CoordinatorProcess } from '../e2e/support/coordinator-process.js';
import { type TestFolder, testFolder } from '../e2e/support/coordinators.js';
import { sqliteIn, variablesIn } from '../e2e/support/embedded.js';
import { describeInMatrix } from '../support/databases.js';
import { STALL_PROOF_LEASE_MS } from '../support/lease.js';
import { describeOnNats, type NatsServer, natsIsInstalled, startNats } from '../support/nats.js';
import { freePort } from '../support/ports.js';
import { until } from '../support/until.js';
import { type Contract, endsOf, place, untilParked } from './support/card-orders.js';
import { CardProvider, type Charge } from './support/card-provider.js';
import { describeEachNest } from './support/each-nest.js';
import type * as Payments from './support/payment-service.js';
import { loadOnNest } from './support/versions.js';

/** Each path has a participant of that name. */
type Path = 'http' | 'batches' | 'nats' | 'embedded';

let folder: TestFolder;
let nats: NatsServer | undefined;
let coordinator: CoordinatorProcess;
let payments: typeof Payments;
let ports: Partial<Record<Path, number>>;

beforeAll(async () => {
  folder = testFolder();
  nats = natsIsInstalled() ? await startNats() : undefined;
  ports = { http: await freePort(), batches: await freePort() };
  const addresses = Object.entries(ports).map(([name, port]) => `${name}=http://127.0.0.1:${port}`);
  coordinator = CoordinatorProcess.spawn(folder, await freePort(), {
    ASSENT_PARTICIPANTS: [...addresses, ...(nats ? ['nats=nats:'] : [])].join(),
    ASSENT_LEASE_MS: STALL_PROOF_LEASE_MS,
    ASSENT_RECONCILE_AT: 'off',
    ...(nats && { ASSENT_NATS_URL: nats.url }),
  });
  await coordinator.ready();
});
afterAll(async () => {
  await coordinator.stop();
  await nats?.stop();
  folder.remove();
});

/** The library loads its NATS transport on demand, which must find the same modules. `useNest` would reset them in between. */
function loadPaymentsOn(major: number): void {
  beforeAll(() => {
    payments = loadOnNest<typeof Payments>(major, './payment-service.js');
  });
}

function optionsOf(name: Path, own: TestFolder): Payments.PaymentOptions {
  if (name === 'embedded') return { name, coordinator: { database: sqliteIn(own), variables: variablesIn(own) } };
  const keys = JSON.parse(readFileSync(join(folder.path, 'keys.json'), 'utf8')) as Record<Path, string>;
  const common = { name, keys: keys[name], coordinator: { urls: [coordinator.url] } };
  return name === 'nats' ? { ...common, http: 'off', nats: { servers: [nats!.url] } } : { ...common, batches: name === 'batches' };
}

/** Gives the tests of a block a service with its provider. `start` starts a further instance on the same databases. */
function serviceOn(path: Path) {
  const provider = new CardProvider();
  const started: Payments.PaymentService[] = [];
  let own: TestFolder;
  let database: OpenedDatabase;
  const start = async () => {
    started.push(
      await payments.startPaymentService({ provider, database: database.options, options: optionsOf(path, own), port: ports[path] }),
    );
  };
  beforeAll(async () => {
    [own, database] = [testFolder(), await openSqlite()()];
    await start();
  });
  afterEach(() => provider.answer());
  afterAll(async () => {
    for (const service of started) await service.close();
    await database.drop();
    own.remove();
  });
  return { provider, start, service: () => started.at(-1)! };
}

function outcomesOn(path: Path): void {
  const { provider, service } = serviceOn(path);
  let batches = 0;

  beforeAll(() => {
    (service().app.getHttpServer() as Server).prependListener('request', ({ url, headers }: IncomingMessage) => {
      if (url?.includes('._batch/') === true && Number(headers['content-length']) > '[]'.length) batches += 1;
    });
  });

  /** Returns an order whose two payments the provider holds. The coordinator sends batches only once the service has offered them. */
  async function heldOrder(contract: Contract, card: Charge['card']): Promise<string> {
    let gid = '';
    await until('the payments have come by their path', async () => {
      provider.hold();
      batches = 0;
      gid = await place(service(), [contract, contract], card);
      await until('the provider holds both payments', () => provider.opsOf(gid).length === 2);
      if (batches > 0 === (path === 'batches')) return true;
      provider.answer();
      await (card === 'lost' ? untilParked(service(), gid) : endsOf(service(), [gid]));
      return false;
    });
    return gid;
  }

  it('charges once if the provider outlasts the call', async () => {
    const gid = await heldOrder('card', 'good');
    await service().untilPolled(gid);
    provider.answer();
    expect(await endsOf(service(), [gid])).toEqual(['committed']);
    expect(provider.opsOf(gid)).toEqual(['try', 'try', 'confirm', 'confirm']);
  });

  it('aborts after a decline without a cancel, and keeps the rows of its handlers', async () => {
    const gid = await heldOrder('card', 'declined');
    provider.answer();
    const order = await service().assent.wait(gid, 'final', 180_000);
    expect(order).toMatchObject({ status: 'aborted', rejection: { code: 'DECLINED' } });
    expect(provider.opsOf(gid)).toEqual(['try', 'try']);
    expect(await service().paymentsOf(gid)).toEqual(['try declined', 'try declined']);
  });

  it('parks an unknown outcome with its key, and neither repeats nor refunds it', async () => {
    const gid = await heldOrder('debit', 'lost');
    provider.answer();
    const problems = await untilParked(service(), gid);
    expect(provider.opsOf(gid)).toEqual(['action', 'action']);
    for (const { idempotencyKey } of provider.requests.filter((request) => request.gid === gid))
      expect(problems).toContainEqual(
        expect.objectContaining({ code: 'external_outcome_unknown', message: expect.stringContaining(idempotencyKey) }),
      );
  });
}

function shutdownOn(path: Path): void {
  const { provider, service, start } = serviceOn(path);

  it('ends and stores a running handler before the hooks of the application, and starts no other', async () => {
    const first = service();
    provider.hold();
    const gid = await place(first, ['card']);
    await first.untilPolled(gid);
    const url = await first.app.getUrl();
    const closed = first.close();
    // Unless the shutdown waits for the handler, it has run the hooks before it turns two calls away.
    const late = () => callAt(url, { gid: newGid(), contract: `${path}.card`, op: 'try' });
    const statuses = [(await late()).status, (await late()).status];
    provider.answer();
    await closed;
    expect(Math.min(...statuses)).toBeGreaterThan(400);
    expect([provider.opsOf(gid), first.errors]).toEqual([['try'], []]);

    await start();
    expect(await endsOf(service(), [gid])).toEqual(['committed']);
    expect(provider.opsOf(gid)).toEqual(['try', 'confirm']);
  });
}

describeEachNest<[number]>([[12], [11], [10]])('On Nest %i, an external branch', (major) => {
  loadPaymentsOn(major);
  describe('over HTTP', () => outcomesOn('http'));
  describe('in batches', () => outcomesOn('batches'));
  describeOnNats('over NATS', () => outcomesOn('nats'));
  describe('with an embedded coordinator', () => outcomesOn('embedded'));
});

// Nest 10 runs the hooks of its modules in the opposite order. A suite of the library tests that of the newest version in every run.
for (const major of [10, 11, 12]) {
  (major === 10 ? describe : describeInMatrix)(`A shutdown on Nest ${major}`, () => {
    loadPaymentsOn(major);
    describe('over HTTP', () => shutdownOn('http'));
    describeInMatrix('on the other paths', () => {
      describeOnNats('over NATS', () => shutdownOn('nats'));
      describe('with an embedded coordinator', () => shutdownOn('embedded'));
    });
  });
}
