/** Propagation on each major version of Nest, over real brokers, in HTTP, hybrid and microservice-only applications. */
import { contextHeaders, currentContext } from '@assent/client';
import { headers as natsHeaders } from '@nats-io/transport-node';
import { type ClientKafka, type KafkaContext, type NatsContext, type RmqContext, type TcpContext, Transport } from '@nestjs/microservices';
import { catchError, lastValueFrom, NEVER, of, timeout } from 'rxjs';
import { brokerKinds } from '../support/brokers.js';
import { natsIsInstalled, startNats } from '../support/nats.js';
import { freePort } from '../support/ports.js';
import { redisIsInstalled, startRedis } from '../support/redis.js';
import { until } from '../support/until.js';
import { captureWarnings } from '../support/warnings.js';
import { describeEachNest } from './support/each-nest.js';
import { expectEachEventBoughtOnce, failureRules } from './support/failure-rules.js';
import { cancelledOnce, messageRules, type Pair } from './support/message-rules.js';
import { createTopics, type Kit, servicesOnNest, useNest } from './support/versions.js';

captureWarnings('has no database that Assent can see');

const kits = [10, 11, 12].map((major) => [major, servicesOnNest(major)] as const);
const [kafka, rabbitMq] = brokerKinds;

/** Starts a server for the enclosing suite. */
function serverOf(start: () => Promise<{ readonly url: string; stop(): Promise<void> }>): () => URL {
  let server: Awaited<ReturnType<typeof start>>;
  beforeAll(async () => {
    server = await start();
  });
  afterAll(() => server.stop());
  return () => new URL(server.url);
}

/** Starts a shop and the service that receives its messages, and declares the tests that apply to every transport. */
function connected(kit: Kit, receiver: 'hybrid' | 'microservice', optionsOf: () => { listens: object; sends?: object }): () => Pair {
  let pair: Pair;
  const [major] = kits.find(([, candidate]) => candidate === kit)!;
  useNest(major);
  beforeAll(async () => {
    const services = new kit.Services();
    const { listens, sends = listens } = optionsOf();
    pair = { services, shop: await services.start({ sends }) };
    await (receiver === 'hybrid' ? services.start({ listens }) : services.startMicroservice(listens));
    (pair.shop.proxy as Partial<ClientKafka>).subscribeToResponseOf?.('run');
    const ping = pair.shop.proxy.send(
      'run',
      kit.job(() => 'ready'),
    );
    await until(
      'the service listens',
      async () =>
        (await lastValueFrom(
          ping.pipe(
            timeout(1_000),
            catchError(() => of(null)),
          ),
        )) === 'ready',
    );
  });
  afterAll(() => pair.services.stop());
  messageRules(kit, () => pair);
  failureRules(kit, () => pair);
  if (major === 12) it('keeps the metadata of a dispatch hook', () => expectHookMetadata(kit, pair));
  return () => pair;
}

function orderWith({ services, shop }: Pair, message: object) {
  return services.order(shop, () => lastValueFrom(shop.proxy.send('run', message)));
}

it.each(kits)(
  'Nest %i carries a transaction over HTTP, and over TCP only if it has metadata',
  async (major, { Services, job, reserve }) => {
    const services = new Services();
    try {
      const tcp = { options: { host: '127.0.0.1', port: await freePort() } };
      const { url } = await services.start({ listens: tcp });
      const shop = await services.start({ sends: tcp, assent: { propagation: { hosts: [url] } } });
      const tea = job((assent) => reserve(assent));
      expect(await services.order(shop, () => lastValueFrom(shop.http.post(url, tea)))).toMatchObject({ confirmed: ['tea'] });
      const slow = cancelledOnce({ job, reserve }, (payload) => shop.http.post(url, payload));
      expect(await services.order(shop, slow)).toMatchObject({ confirmed: ['tea'] });
      const overTcp = major < 12 ? { error: { name: 'PropagationError' } } : { confirmed: ['tea'] };
      expect(await orderWith({ services, shop }, tea)).toMatchObject(overTcp);
    } finally {
      await services.stop();
    }
  },
);

(natsIsInstalled() ? describe : describe.skip)('NATS', () => {
  const url = serverOf(startNats);

  describeEachNest(kits)('on Nest %i', (_major, kit) => {
    const { job, reserve, NatsRecord } = kit;
    const nats = (more = {}) => ({ transport: Transport.NATS, options: { servers: [url().href], ...more } });

    describe('with a custom serializer', () => {
      const serializer = { serialize: (packet: object) => ({ data: Buffer.from(JSON.stringify(packet)) }) };
      connected(kit, 'microservice', () => ({ listens: nats(), sends: nats({ serializer }) }));
    });

    describe('in a hybrid application', () => {
      const pair = connected(kit, 'hybrid', () => ({ listens: nats() }));

      it('lets a handler reply with a record', () => expectSameReply(kit, pair(), new NatsRecord('done')));

      it('finds a failure in a record', () => expectFailureIn(kit, pair(), new NatsRecord({ success: false })));

      it('leaves a record unchanged, so that another order can send it', async () => {
        const headers = natsHeaders();
        headers.set('tenant', 'ada');
        const echo = job((assent, context: NatsContext) =>
          reserve(assent).then(() => (context.getHeaders() as typeof headers).get('tenant')),
        );
        const record = new NatsRecord(echo, headers);
        expect(await orderWith(pair(), record)).toMatchObject({ value: 'ada', confirmed: ['tea'] });
        expect(await orderWith(pair(), record)).toMatchObject({ value: 'ada', confirmed: ['tea'] });
        expect(headers.keys()).toEqual(['tenant']);
      });

      it('lets a sender carry headers and ids by hand', async () => {
        const { services } = pair();
        const shop = await services.start({ sends: nats() });
        const reporting = job((assent) => reserve(assent).then(() => [...currentContext()!.branches]));
        const placed = await services.order(shop, async () => {
          const headers = natsHeaders();
          for (const [name, value] of Object.entries(contextHeaders())) headers.set(name, value);
          const ids = await lastValueFrom(shop.proxy.send<string[]>('run', new NatsRecord(reporting, headers)));
          for (const id of ids) currentContext()?.branches.add(id);
          return ids;
        });
        expect(placed).toMatchObject({ value: ['stock.reserve-1.1'], confirmed: ['tea'] });
      });
    });
  });
});

(redisIsInstalled() ? describe : describe.skip)('Redis on Nest 12', () => {
  const url = serverOf(startRedis);
  connected(kits[2]![1], 'microservice', () => ({
    listens: { transport: Transport.REDIS, options: { host: '127.0.0.1', port: Number(url().port) } },
  }));
});

interface Channel {
  ack(message: unknown): void;
  nack(message: unknown): void;
}

(rabbitMq.isInstalled() ? describe : describe.skip)('RabbitMQ', () => {
  const url = serverOf(rabbitMq.start);

  describeEachNest(kits)('on Nest %i', (major, kit) => {
    const { job, reserve, RmqRecord } = kit;
    const queue = (name: string, more = {}) => ({
      transport: Transport.RMQ,
      options: { urls: [url().href], queue: `${name}-${major}`, ...more },
    });
    const pair = connected(kit, 'hybrid', () => ({ listens: queue('jobs') }));

    it('lets a handler reply with a record', () => expectSameReply(kit, pair(), new RmqRecord('done', { priority: 1 })));

    it('finds a failure in a record', () => expectFailureIn(kit, pair(), new RmqRecord({ success: false })));

    it('buys each order of an event once, and gets past a sold-out one', async () => {
      const { services } = pair();
      await services.startMicroservice(queue('events', { noAck: false, prefetchCount: 1 }));
      const shop = await services.start({ sends: queue('events') });
      await expectEachEventBoughtOnce(kit, { services, shop }, (handled, context: RmqContext) => {
        const settle = (how: keyof Channel) => () => (context.getChannelRef() as Channel)[how](context.getMessage());
        return handled.then(settle('ack'), settle('nack'));
      });
    });

    it('leaves a record unchanged', async () => {
      const echo = job((assent, context: RmqContext) => reserve(assent).then(() => context.getMessage().properties as object));
      const record = new RmqRecord(echo, { headers: { tenant: 'ada' } });
      expect(await orderWith(pair(), record)).toMatchObject({ value: { headers: { tenant: 'ada' } }, confirmed: ['tea'] });
      expect(record.options).toEqual({ headers: { tenant: 'ada' } });
    });

    it.each(['committed', 'aborted'])('reserves once if a message is redelivered before and after the order is %s', async (status) => {
      const { services } = pair();
      await services.startMicroservice(queue(status, { noAck: false, prefetchCount: 1 }));
      const shop = await services.start({ sends: queue(status) });
      const deliveries: RmqContext[] = [];
      const settle = (context: RmqContext, how: keyof Channel) => (context.getChannelRef() as Channel)[how](context.getMessage());
      const tea = job(async (assent, context: RmqContext) => {
        const delivery = deliveries.push(context);
        if (delivery > 2) return reserve(assent).finally(() => settle(context, 'ack'));
        await reserve(assent);
        if (delivery === 2) return 'done';
        settle(context, 'nack');
        return NEVER;
      });
      const placed = await orderEnding(status, { services, shop }, tea);
      settle(deliveries[1]!, 'nack');
      expect(await orderWith({ services, shop }, tea)).toMatchObject({ confirmed: ['tea'] });
      expect(deliveries).toHaveLength(4);
      expect(services.items('try', placed.gid)).toEqual(['tea']);
    });
  });
});

(kafka.isInstalled() ? describe : describe.skip)('Kafka', () => {
  const url = serverOf(kafka.start);

  beforeAll(() => createTopics(url().host, ['run', 'run.reply', 'happened']));

  describeEachNest(kits)('on Nest %i', rules);

  function rules(major: number, kit: Kit): void {
    const { job, reserve } = kit;
    const pair = connected(kit, 'microservice', () => {
      const options = { client: { brokers: [url().host] }, consumer: { groupId: `nest-${major}`, maxWaitTimeInMs: 100 } };
      return { listens: { transport: Transport.KAFKA, options } };
    });

    it('finds a failure in a record', () => expectFailureIn(kit, pair(), { key: 'reply', value: { success: false } }));

    it('buys each order of an event once, and gets past a sold-out one', () =>
      expectEachEventBoughtOnce(kit, pair(), (handled) => handled));

    it('leaves a record unchanged', async () => {
      const value = job((assent, context: KafkaContext) =>
        reserve(assent).then(() => ({ key: 'reply', value: context.getMessage().headers })),
      );
      const record = { key: 7, value, headers: { tenant: 'ada' } };
      expect(await orderWith(pair(), record)).toMatchObject({ value: { tenant: 'ada' }, confirmed: ['tea'] });
      expect(record).toEqual({ key: 7, value, headers: { tenant: 'ada' } });
    });

    it.each(['committed', 'aborted'])('reserves once if a message is redelivered before and after the order is %s', async (status) => {
      const deliveries: KafkaContext[] = [];
      const tea = job((assent, context: KafkaContext) => reserve(assent).finally(() => deliveries.push(context)));
      const redeliver = () => {
        const [first, count] = [deliveries[0]!, deliveries.length];
        first.getConsumer().seek({ topic: 'run', partition: first.getPartition(), offset: first.getMessage().offset });
        return until('the message has been handled again', () => deliveries.length > count);
      };
      const placed = await orderEnding(status, pair(), tea, redeliver);
      await redeliver();
      expect(await orderWith(pair(), tea)).toMatchObject({ confirmed: ['tea'] });
      expect(pair().services.items('try', placed.gid)).toEqual(['tea']);
    });
  }
});

async function expectSameReply({ job, reserve }: Kit, pair: Pair, reply: unknown): Promise<void> {
  const withoutBranch = job(() => reply);
  const withBranch = job((assent) => reserve(assent).then(() => reply));
  const { value } = await orderWith(pair, withoutBranch);
  expect(await orderWith(pair, withBranch)).toMatchObject({ value, confirmed: ['tea'] });
}

async function expectFailureIn({ job, reserve }: Kit, pair: Pair, record: unknown): Promise<void> {
  const declined = job((assent) => reserve(assent).then(() => record));
  expect(await orderWith(pair, declined)).toMatchObject({ error: { name: 'PropagationError' }, cancelled: ['tea'] });
}

async function expectHookMetadata({ job, reserve }: Kit, pair: Pair): Promise<void> {
  const echo = job((assent, context: TcpContext) => reserve(assent).then(() => ({ tenant: context.getMetadata()?.tenant })));
  pair.shop.proxy.setOnDispatchHook((packet) => Object.assign(packet, { metadata: { tenant: 'grace' } }));
  const placed = await orderWith(pair, echo);
  pair.shop.proxy.setOnDispatchHook(() => undefined);
  expect(placed).toMatchObject({ value: { tenant: 'grace' }, confirmed: ['tea'] });
}

async function orderEnding(status: string, { services, shop }: Pair, message: object, meanwhile?: () => Promise<void>) {
  const placed = await services.order(shop, async () => {
    await lastValueFrom(shop.proxy.send('run', message));
    await meanwhile?.();
    if (status === 'aborted') throw new Error('no address');
  });
  expect(placed.status).toBe(status);
  return placed;
}
