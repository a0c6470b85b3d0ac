/**
 * Orders of the shop over NATS, with the broker killed and an instance lost on the way: totals are exact and every transaction ends.
 * `ASSENT_NATS_ORDERS=10000` makes it the long run; by default it is a short one.
 */
import type { ChildProcess } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { fileURLToPath } from 'node:url';
import { AnswerSignatures, requestSignature } from '@assent/nats';
import { createService, readNatsUrl } from '@assent/service';
import { connect } from '@nats-io/transport-node';
import type { NestFastifyApplication } from '@nestjs/platform-fastify';
import { inventoryWith } from '../../apps/inventory/src/inventory.module.js';
import { paymentWith } from '../../apps/payment/src/payment.module.js';
import { AppProcess, shopVariables } from '../support/app-process.js';
import {
  coordinatorServer,
  createTestDatabase,
  describeOn,
  itAgainInMatrix,
  mariadb,
  runsAllDatabases,
  type TestDatabase,
} from '../support/databases.js';
import { describeOnNats, type NatsServer, startNats } from '../support/nats.js';
import { freePort } from '../support/ports.js';
import { until } from '../support/until.js';
import { startCoordinator, type TestCoordinator, type TestFolder, testFolder } from './support/coordinators.js';
import { EventCounter } from './support/event-counter.js';

const ORDERS = Number(process.env.ASSENT_NATS_ORDERS ?? (runsAllDatabases ? 240 : 96));
const AT_ONCE = 24;
const KILLS = 3;
const STOCK = Math.max(ORDERS, 240);
const WALLET = 1_000_000_000;
const PRICE = 100;
/** Fifteen minutes for the long run. */
const WITHIN_MS = 300_000 + ORDERS * 60;

const root = new URL('../../', import.meta.url);
const contentType = { 'content-type': 'application/json' };

function orders(): void {
  let folder: TestFolder;
  let nats: NatsServer;
  let coordinator: TestCoordinator;
  let databases: TestDatabase[];
  let ofCoordinator: TestDatabase;
  let services: NestFastifyApplication[];
  let counter: EventCounter | null;
  let urls: Record<'inventory' | 'payment', string>;

  beforeEach(async () => {
    folder = testFolder();
    nats = await startNats();
    ofCoordinator = await coordinatorServer.createDatabase();
    databases = [ofCoordinator, await createTestDatabase(), await createTestDatabase()];
    coordinator = await startCoordinator(folder, {
      ASSENT_DATABASE_URL: ofCoordinator.url,
      ASSENT_PARTICIPANTS: 'inventory=nats:,payment=nats:',
      ASSENT_NATS_URL: nats.url,
    });
    await coordinator.post('/v1/policies', { name: 'unhurried', reason: 'no deadline may judge a slow machine', deadlineMs: WITHIN_MS });
    services = [];
    counter = null;
    urls = { inventory: await serve('inventory'), payment: await serve('payment') };
    await put(`${urls.inventory}/stock/tea`, { available: STOCK });
    await put(`${urls.payment}/accounts/ada`, { balance: WALLET });
  });
  afterEach(async () => {
    await coordinator.stop();
    await counter?.stop();
    for (const service of services) await service.close();
    await nats.stop();
    for (const database of databases) await database.drop();
    folder.remove();
  });

  /** One more instance, served over NATS only. Returns where its own API is. */
  async function serve(name: 'inventory' | 'payment'): Promise<string> {
    const read = readNatsUrl(nats.url);
    const serving = { http: 'off' as const, ...('value' in read && { nats: read.value }) };
    const databaseUrl = databases[name === 'inventory' ? 1 : 2]?.url ?? '';
    const options = { databaseUrl, key: coordinator.key(name), serving, mode: 'development' as const };
    const service = await createService(name === 'inventory' ? inventoryWith(options) : paymentWith(options), null);
    await service.listen(0, '127.0.0.1');
    services.push(service);
    return service.getUrl();
  }

  /** A second instance, as a process of its own. */
  async function spawnSecond(name: 'inventory' | 'payment'): Promise<ChildProcess> {
    const port = await freePort();
    const databaseUrl = databases[name === 'inventory' ? 1 : 2]?.url ?? '';
    const keys = { key: coordinator.key(name) };
    const second = new AppProcess({
      name: `the second ${name}`,
      main: fileURLToPath(new URL(`dist/apps/${name}/src/main.js`, root)),
      url: `http://127.0.0.1:${port}`,
      readyPath: '/health',
      env: { PATH: process.env.PATH ?? '', ...shopVariables(name, { port, databaseUrl, keys, natsUrl: nats.url, branchesOver: 'nats' }) },
    });
    await second.ready();
    return second.child;
  }

  async function put(url: string, body: object): Promise<void> {
    const answer = await fetch(url, { method: 'PUT', headers: contentType, body: JSON.stringify(body) });
    if (!answer.ok) throw new Error(`${url} answered ${answer.status}: ${await answer.text()}`);
  }

  /** By TCC and saga in turn; every seventh asks for more than there is. */
  function orderOf(n: number): Record<string, unknown> {
    const lines = [{ sku: 'tea', quantity: n % 7 === 6 ? STOCK + 1 : 1 }];
    if (n % 7 === 6 && STOCK >= 1_000) lines[0] = { sku: 'nobody-has-it', quantity: 1 };
    const money = { account: 'ada', amount: PRICE };
    const [first, second, pattern] =
      n % 2 === 0 ? ['inventory.reserve', 'payment.freeze', 'tcc'] : ['inventory.deduct', 'payment.charge', 'saga'];
    const branches = [
      { id: 'goods', contract: first, payload: { lines } },
      { id: 'money', contract: second, payload: money },
    ];
    return { gid: randomUUID(), name: 'order', pattern, policy: 'unhurried', branches, wait: 'final', timeoutMs: 30_000 };
  }

  /** Places all of them and returns how each ended. */
  async function placeAll(count: number, onEnd: (ended: number) => void): Promise<string[]> {
    const ends: string[] = [];
    let next = 0;
    const work = async () => {
      while (next < count) {
        const order = orderOf(next++);
        const placed = await coordinator.post('/v1/transactions', order);
        let status = String(placed.body.status);
        await until(
          `${String(order.gid)} is final`,
          async () => {
            if (status === 'committed' || status === 'aborted') return true;
            status = String((await coordinator.get(`/v1/transactions/${String(order.gid)}`)).body.status);
            return false;
          },
          { withinMs: WITHIN_MS },
        );
        ends.push(status);
        onEnd(ends.length);
      }
    };
    await Promise.all(Array.from({ length: AT_ONCE }, work));
    return ends;
  }

  async function totals(): Promise<object> {
    const stock = (await (await fetch(`${urls.inventory}/stock/tea`)).json()) as Record<string, number>;
    const account = (await (await fetch(`${urls.payment}/accounts/ada`)).json()) as Record<string, number>;
    return { available: stock.available, reserved: stock.reserved, sold: stock.sold, balance: account.balance, frozen: account.frozen };
  }

  async function another(): Promise<TestDatabase> {
    const database = await createTestDatabase();
    databases.push(database);
    return database;
  }

  /** Against what the coordinator's database says: nothing is missing, nothing is there twice, nothing is there that was not durable. */
  async function expectEachEventOnce(by: EventCounter): Promise<void> {
    await until('every event has been counted', () => by.isAtRest(), { withinMs: 60_000 + ORDERS * 10 });
    const announced = await by.announced();
    expect(new Set(announced).size).toBe(announced.length);
    const known = new Set(announced);
    const ends = await by.ends();
    expect([ends.length, ends.filter((end) => !known.has(end))]).toEqual([ORDERS, []]);
    const begun = announced.filter((event) => event.endsWith(':1 active'));
    expect(begun).toHaveLength(ORDERS);
    expect(await by.counted()).toEqual(announced);
    expect([...new Set(await by.published())]).toEqual(announced);
  }

  const expectedAfter = (committed: number) => ({
    available: STOCK - committed,
    reserved: 0,
    sold: committed,
    balance: WALLET - committed * PRICE,
    frozen: 0,
  });

  itAgainInMatrix(
    'have exact totals, with each event counted once, although the broker is killed three times',
    async () => {
      let kills = 0;
      let mending: Promise<void> = Promise.resolve();
      const killAndRestart = async () => {
        await nats.kill();
        await nats.restart();
      };
      counter = await EventCounter.start(await another(), ofCoordinator, `127.0.0.1:${nats.port}`);
      const ends = await placeAll(ORDERS, (ended) => {
        if (kills < KILLS && ended >= ((kills + 1) * ORDERS) / (KILLS + 1)) {
          kills += 1;
          mending = mending.then(killAndRestart);
        }
      });
      await mending;
      const committed = ends.filter((end) => end === 'committed').length;
      expect([kills, ends.length, committed > ORDERS / 2]).toEqual([KILLS, ORDERS, true]);
      expect(await totals()).toEqual(expectedAfter(committed));
      await expectEachEventOnce(counter);
    },
    WITHIN_MS,
  );

  itAgainInMatrix(
    'do not fail if one of two instances of a participant is killed',
    async () => {
      const seconds = [await spawnSecond('payment'), ...(runsAllDatabases ? [await spawnSecond('inventory')] : [])];
      const count = runsAllDatabases ? 140 : 70;
      const ends = await placeAll(count, (ended) => {
        if (ended === (count * 2) / 7) for (const second of seconds) second.kill('SIGKILL');
      });
      expect(seconds.map(({ signalCode }) => signalCode)).toEqual(seconds.map(() => 'SIGKILL'));
      const committed = ends.filter((end) => end === 'committed').length;
      // Every seventh order asks for what is not there; nothing else fails.
      expect(committed).toBe((count * 6) / 7);
      expect(await totals()).toEqual(expectedAfter(committed));
    },
    WITHIN_MS,
  );

  it(
    'are aborted when the payment is refused, although an eavesdropper answers first that it succeeded',
    async () => {
      const thief = await connect({ servers: nats.url });
      const thiefs = new AnswerSignatures([coordinator.key('inventory')]);
      let forged = 0;
      thief.subscribe('assent.payment.>', {
        callback: (_error, call) => {
          const packet = JSON.stringify({ response: {}, isDisposed: true, id: call.headers?.get('webhook-id') });
          call.respond(packet);
          call.respond(packet, { headers: thiefs.sign('participant', requestSignature(call.headers), packet) });
          forged += 1;
        },
      });
      await thief.flush();
      const goods = { contract: 'inventory.reserve', payload: { lines: [{ sku: 'tea', quantity: 1 }] } };
      const money = { contract: 'payment.freeze', payload: { account: 'ada', amount: WALLET + 1 } };
      const order = { gid: randomUUID(), pattern: 'tcc', policy: 'unhurried', branches: [goods, money], wait: 'final', timeoutMs: 30_000 };
      await coordinator.post('/v1/transactions', order);
      const isAborted = async () => (await coordinator.get(`/v1/transactions/${order.gid}`)).body.status === 'aborted';
      await until('the order is aborted', isAborted, { withinMs: WITHIN_MS });
      expect([forged > 0, await totals()]).toEqual([true, expectedAfter(0)]);
      await thief.close();
    },
    WITHIN_MS,
  );

  it(
    'are not delayed by those that need an unresponsive participant',
    async () => {
      await services.pop()?.close();
      const silent = await connect({ servers: nats.url });
      let heard = 0;
      silent.subscribe('assent.payment.>', { callback: () => void heard++ });
      await silent.flush();
      // More than the places of a participant: its queue stands.
      const money = { id: 'money', contract: 'payment.charge', payload: { account: 'ada', amount: PRICE } };
      const stuck = await Promise.all(
        Array.from({ length: 100 }, () => coordinator.post('/v1/transactions', { gid: randomUUID(), pattern: 'saga', branches: [money] })),
      );
      await until('every place of the participant that hangs is taken', () => heard >= 64);
      const goods = { id: 'goods', contract: 'inventory.deduct', payload: { lines: [{ sku: 'tea', quantity: 1 }] } };
      const free = { pattern: 'saga', branches: [goods], wait: 'final', timeoutMs: 10_000 };
      const ends = await Promise.all(
        Array.from({ length: 100 }, () => coordinator.post('/v1/transactions', { ...free, gid: randomUUID() })),
      );
      expect(stuck.map(({ status }) => status)).toEqual(Array(100).fill(202));
      expect(ends.map(({ body }) => body.status)).toEqual(Array(100).fill('committed'));
      await silent.close();
    },
    WITHIN_MS,
  );
}

describeOnNats('Over NATS,', () => describeOn(mariadb, 'orders', orders));
