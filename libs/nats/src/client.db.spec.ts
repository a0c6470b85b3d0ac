import { jetstreamManager } from '@nats-io/jetstream';
import { connect } from '@nats-io/transport-node';
import { startHangingUp } from '../../../test/support/hanging-up.js';
import { describeOnNats, type NatsServer, startNats } from '../../../test/support/nats.js';
import { freePort } from '../../../test/support/ports.js';
import { until } from '../../../test/support/until.js';
import {
  correctEventStream,
  ensureEventStream,
  NatsBrokenError,
  NatsClient,
  NatsClosedError,
  serviceEvents,
  transactionEvents,
} from './index.js';

/** Repeats `work` until it succeeds. */
async function untilDone<T>(what: string, work: () => Promise<T>): Promise<T> {
  const deadline = performance.now() + 60_000;
  for (;;) {
    try {
      return await work();
    } catch (error) {
      if (performance.now() > deadline) throw new Error(`in vain: ${what}`, { cause: error });
      await new Promise((resolve) => setTimeout(resolve, 100));
    }
  }
}

describeOnNats('a connection to NATS', () => {
  let server: NatsServer;
  let client: NatsClient;
  let changes: string[];

  beforeEach(async () => {
    server = await startNats();
    changes = [];
    const onChange = (state: string) => void changes.push(state);
    client = NatsClient.open({ address: { servers: [`127.0.0.1:${server.port}`] }, name: 'test', onChange });
  });
  afterEach(async () => {
    await client.close();
    await server.stop();
  });

  it('reconnects, and reports this', async () => {
    await client.connection();
    await server.kill('SIGKILL');
    await until('it is known to be away', () => !client.connected);
    await server.restart();
    await until('it is back', () => client.connected);
    expect(changes).toEqual(['connected', 'disconnected', 'connected']);
  });

  it('has an inbox that cannot be guessed from the inbox of another connection', async () => {
    const other = NatsClient.open({ address: { servers: [`127.0.0.1:${server.port}`] }, name: 'other' });
    const reader = await connect({ servers: server.url });
    const inboxes: string[] = [];
    reader.subscribe('probe', { callback: (_error, { reply = '' }) => void inboxes.push(reply.replace('_INBOX.', '')) });
    await reader.flush();
    for (const one of [client, other]) {
      const connection = await one.connection();
      connection.request('probe').catch(() => undefined);
    }
    await until('both have asked', () => inboxes.length === 2);
    await Promise.all([other.close(), reader.close()]);
    const [first, second] = inboxes.map((inbox) => inbox.slice(0, 8));
    expect(first).not.toBe(second);
  });

  it('receives answers below its own prefix', async () => {
    const own = NatsClient.open({ address: { servers: [`127.0.0.1:${server.port}`], inboxPrefix: '_INBOX_coord' }, name: 'own' });
    const connection = await own.connection();
    const subjects: (string | undefined)[] = [];
    const reader = await connect({ servers: server.url });
    reader.subscribe('probe', { callback: (_error, { reply }) => void subjects.push(reply) });
    await reader.flush();
    connection.request('probe').catch(() => undefined);
    await until('it has asked', () => subjects.length === 1);
    await Promise.all([own.close(), reader.close()]);
    expect(subjects[0]).toMatch(/^_INBOX_coord\./);
  });

  it('rejects requests that a broken connection will never answer', async () => {
    await client.connection();
    const never = client.untilBroken(new Promise<never>(() => undefined));
    const refused = expect(never).rejects.toThrow(NatsBrokenError);
    await server.kill('SIGKILL');
    await refused;
    expect(await client.untilBroken(Promise.resolve('answered before'))).toBe('answered before');
  });

  it('creates one stream for all concurrent requests', async () => {
    const manager = await jetstreamManager(await client.connection());
    const names = await Promise.all([1, 2, 3].map((days) => ensureEventStream(manager, { maxAgeMs: days * 86_400_000 })));
    expect(new Set(names)).toEqual(new Set([transactionEvents.name]));
  });

  it('returns a stream that another client created meanwhile', async () => {
    const manager = await jetstreamManager(await client.connection());
    const { streams } = manager;
    const look = streams.names.bind(streams);
    jest.spyOn(streams, 'names').mockImplementationOnce(() => look('of.no.stream'));
    await streams.add({ name: 'BY_HAND', subjects: [transactionEvents.subjects] });
    expect(await ensureEventStream(manager)).toBe('BY_HAND');
  });

  it('creates and corrects streams that keep events for a minute only', async () => {
    const manager = await jetstreamManager(await client.connection());
    const ageMs = async (name: string) => (await manager.streams.info(name)).config.max_age / 1_000_000;
    expect(await ageMs(await ensureEventStream(manager, { maxAgeMs: 60_000 }, serviceEvents))).toBe(60_000);
    const byConsumer = await ensureEventStream(manager);
    expect(await correctEventStream(manager, { maxAgeMs: 60_000 })).toBeNull();
    expect(await ageMs(byConsumer)).toBe(60_000);
    // A limit that is not the default was set by hand, or by another coordinator.
    expect(await correctEventStream(manager, { maxAgeMs: 3_600_000 })).toBeNull();
    expect(await ageMs(byConsumer)).toBe(60_000);
    expect(await correctEventStream(manager, { replicas: 3 })).toMatch(/replicas|cluster/);
  });
});

describeOnNats('a cluster of three servers', () => {
  let servers: readonly NatsServer[];
  let client: NatsClient;
  beforeAll(async () => {
    const routes = await Promise.all([1, 2, 3].map(async () => `nats://127.0.0.1:${await freePort()}`));
    const cluster = (url: string, nth: number) =>
      startNats({ args: ['--server_name', `n${nth}`, '--cluster_name', 'c', '--cluster', url, '--routes', routes.join(',')] });
    servers = await Promise.all(routes.map(cluster));
    client = NatsClient.open({ address: { servers: servers.map(({ port }) => `127.0.0.1:${port}`) }, name: 'test' });
  });
  afterAll(async () => {
    await client.close();
    for (const server of servers) await server.stop();
  });

  it('gets the replicas that the coordinator wants, also for streams that others have created', async () => {
    // Two servers can elect a leader before the third has joined them.
    const manager = await untilDone('the cluster can place three replicas', async () => {
      const ready = await jetstreamManager(await client.connection());
      await ready.streams.add({ name: 'PROBE', subjects: ['probe'], num_replicas: 3 });
      await ensureEventStream(ready);
      return ready;
    });
    const replicasOf = async (name: string) => (await manager.streams.info(name)).config.num_replicas;
    expect(await replicasOf(transactionEvents.name)).toBe(1);
    expect(await correctEventStream(manager, { replicas: 3 })).toBeNull();
    expect(await replicasOf(transactionEvents.name)).toBe(3);
    expect(await replicasOf(await ensureEventStream(manager, {}, serviceEvents))).toBe(3);
  });
});

describe('a connection that was never established', () => {
  it('is reported once, however many attempts fail', async () => {
    const changes: string[] = [];
    const server = await startHangingUp();
    const onChange = (state: string) => void changes.push(state);
    const client = NatsClient.open({ address: { servers: [`127.0.0.1:${server.port}`] }, name: 'test', onChange });
    client.connection().catch(() => undefined);
    await until('it is tried a third time', () => server.tries() >= 3);
    await client.close();
    await server.close();
    expect(changes).toEqual(['disconnected']);
  });

  it('can be closed, which ends all waits', async () => {
    const client = NatsClient.open({ address: { servers: ['127.0.0.1:1'] }, name: 'test' });
    const waiting = client.connection();
    await client.close();
    await expect(waiting).rejects.toThrow(NatsClosedError);
  });
});
