/**
 * Real brokers that reorder or lose events, and disturbances of the consumer, give all effects in order or hold the key
 * visibly. These tests wait for real outages and timeouts, so they run only in the matrix.
 */
import { type BankService, BrokerBank, OPERATOR_KEY, type Style } from '../support/broker-bank.js';
import { type Broker, brokerKinds, runClient } from '../support/brokers.js';
import { runCommand } from '../support/coordinator/run-command.js';
import { describeInMatrix, postgres } from '../support/databases.js';
import { connectTo } from '../support/sql-connection.js';
import { startTcpProxy } from '../support/tcp-proxy.js';

const EVENTS = 300;
const KEYS = 10;
const PREFETCH = 100;
const WITHIN_MS = 600_000;
/** Debian's RabbitMQ 3 gives this queue no delivery limit, as -1 does in RabbitMQ 4, whose default limit is 20. */
const QUORUM = { 'x-queue-type': 'quorum', 'x-single-active-consumer': true };

let broker: Broker;

/** Gives a test its own database and topic, and a running publisher. */
async function withBank(topic: string, settings: object | undefined, test: (scene: Scene) => Promise<void>): Promise<void> {
  const database = await postgres.createDatabase('assent_bank');
  const bank = new BrokerBank(broker, database.url, topic, settings);
  try {
    await bank.prepare();
    await test(new Scene(bank, await bank.add('accounts', 'plain'), database.url));
  } finally {
    await bank.close();
    await database.drop();
  }
}

class Scene {
  constructor(
    readonly bank: BrokerBank,
    readonly accounts: BankService,
    private readonly databaseUrl: string,
  ) {}

  /** Books entries on `keys` accounts in turn, and waits until the broker has their events. */
  async publish(events: number, keys = KEYS): Promise<void> {
    for (let n = 0; n < events; n += 1) expect((await this.accounts.request('/', { account: `a${n % keys}`, amount: 1 })).status).toBe(201);
    await this.bank.until('all are sent', async () => (await this.bank.count('outbox_message WHERE ended_at IS NULL')) === 0);
  }

  async expectInOrder(lines: number): Promise<void> {
    const { bank } = this;
    await bank.until(`there are ${lines} lines`, async () => (await bank.count('statement_line')) >= lines);
    expect(await bank.wrongAccounts()).toEqual([]);
    expect(await bank.count("dead_letter WHERE consumer = 'lines' AND ended_at IS NULL")).toBe(0);
  }

  /** Expects that the command line shows one held event for each key, which no passing of time releases. */
  async expectHeld(statements: BankService, keys: number): Promise<void> {
    await this.bank.until('the keys are held', async () => (await this.bank.count('dead_letter WHERE awaits_id IS NOT NULL')) >= keys);
    const { lines } = await runCommand({ ASSENT_OPERATOR_KEY: OPERATOR_KEY }, 'dead-letters', 'list', '--service', statements.url);
    expect(lines.join('\n').match(/ held /g)).toHaveLength(keys);
    await this.bank.until('the service logs them', () => /held/.test(statements.log));
    expect(await this.bank.count('statement_line')).toBe(0);
  }

  async republish(): Promise<void> {
    expect((await this.accounts.request('/assent/outbox/republish', { since: '2020-01-01T00:00:00Z' })).status).toBe(200);
  }

  /** Blocks the handlers while `work` runs, as a migration would. */
  async whileLocked(work: () => Promise<void>): Promise<void> {
    const connection = await connectTo(`${this.databaseUrl}?schema=public`);
    await connection.query('BEGIN; LOCK TABLE statement_line IN SHARE MODE');
    await work().finally(() => connection.close());
  }

  /** Publishes events while the consumer's database is down, until `isOver`. Then it restarts the consumer, and runs `then`. */
  async afterOutage({ events, isOver, restartAs }: Outage, then: (statements: BankService) => Promise<void>): Promise<void> {
    const url = new URL(this.databaseUrl);
    const proxy = await startTcpProxy(Number(url.port));
    url.port = String(proxy.port);
    try {
      const statements = await this.bank.add('statements', 'hasty', url.href);
      proxy.goAway();
      await this.publish(events);
      await this.untilConsumer(statements, 'the outage has done its harm', isOver);
      await statements.kill();
      proxy.heal();
      statements.start(restartAs);
      await then(statements);
    } finally {
      await proxy.close();
    }
  }

  untilConsumer(careless: BankService, what: string, condition: (counts: Counts) => boolean): Promise<void> {
    return this.bank.until(what, async () => condition(JSON.parse((await careless.request('/')).text) as Counts));
  }
}

interface Outage {
  readonly events: number;
  readonly isOver: (counts: Counts) => boolean;
  readonly restartAs: Style;
}

type Counts = Readonly<Record<'received' | 'acknowledged' | 'returned' | 'ready', number>>;

const ACCOUNTS = 50;
/** The accounts whose lines are consecutive entries up to the latest. On RabbitMQ, they begin with the queue. */
const UP_TO_DATE = `account JOIN (SELECT account, array_agg(entry ORDER BY line) AS seen, MIN(entry) AS first FROM statement_line GROUP BY account) s
  ON s.account = id WHERE seen = ARRAY(SELECT generate_series(first, entries))`;

function deployUnderTraffic(style: Style): Promise<void> {
  return withBank(`joining.${style}`, undefined, async (scene) => {
    const { bank, accounts } = scene;
    const isKafka = broker.url.startsWith('kafka');
    if (!isKafka) await runClient(broker, 'other-queue.mjs', bank.topic);
    await scene.publish(ACCOUNTS, ACCOUNTS);
    let isDeployed = false;
    const traffic = async () => {
      for (let n = 0; !isDeployed; n += 1) await accounts.request('/', { account: `a${n % ACCOUNTS}`, amount: 1 });
    };
    const deploying = bank.add('statements', style).finally(() => {
      isDeployed = true;
    });
    const [statements] = await Promise.all([deploying, traffic()]);
    await scene.publish(2 * ACCOUNTS, ACCOUNTS);
    await bank.until('all accounts are up to date', async () => (await bank.count(UP_TO_DATE)) === ACCOUNTS);
    expect(await bank.count('dead_letter')).toBe(0);
    expect(statements.log).not.toContain('have been held');
    if (isKafka) expect(await bank.wrongAccounts()).toEqual([]);
  });
}

const onBoth = {
  'leaves no key held in the consumers of the recipes that are first deployed under traffic': async () => {
    await Promise.all([deployUnderTraffic('plain'), deployUnderTraffic('nest')]);
  },

  'lets no event overtake one whose dependency is away for longer than receive waits': () =>
    withBank('dependency', undefined, async (scene) => {
      const { bank } = scene;
      await bank.add('statements', 'nest');
      await bank.query('ALTER TABLE statement_line ADD CONSTRAINT away CHECK (entry <> 1)');
      await scene.publish(3, 1);
      await bank.until('all three are set aside', async () => (await bank.count('dead_letter')) === 3);
      await bank.query('ALTER TABLE statement_line DROP CONSTRAINT away');
      await scene.expectInOrder(3);
    }),

  'continues in order after a table lock that outlasts receive': () =>
    withBank('locked', undefined, async (scene) => {
      const { bank } = scene;
      await bank.add('statements', 'plain');
      await scene.whileLocked(async () => {
        await scene.publish(20, 5);
        await bank.until('a key has run out of time', async () => (await bank.count('dead_letter')) >= 4);
      });
      await scene.expectInOrder(20);
    }),

  'restarts without ending or stalling the consumers of the recipes': () =>
    withBank('restarted.plain', undefined, (plain) =>
      withBank('restarted.nest', undefined, async (nest) => {
        const consumers = [await plain.bank.add('statements', 'plain'), await nest.bank.add('statements', 'nest')];
        const flow = (lines: number) =>
          Promise.all([plain, nest].map((scene) => scene.publish(KEYS).then(() => scene.expectInOrder(lines))));
        await flow(KEYS);
        await broker.server.kill();
        await plain.bank.until('both have given up once', () =>
          consumers.every(({ log }) => /Crash: |ECONNREFUSED|Disconnected/.test(log)),
        );
        await broker.server.restart();
        await flow(2 * KEYS);
      }),
    ),
};

const onRabbitMq = {
  "loses nothing in the recipe's queue during an outage that would exhaust the default delivery limit": () =>
    withBank('recipe', undefined, (scene) =>
      scene.afterOutage({ events: PREFETCH, isOver: ({ returned }) => returned > 25 * PREFETCH, restartAs: 'plain' }, () =>
        scene.expectInOrder(PREFETCH),
      ),
    ),

  'keeps the order in a queue without a delivery limit, after an outage and a restart of the consumer': () =>
    withBank('unlimited', QUORUM, (scene) =>
      scene.afterOutage({ events: EVENTS, isOver: ({ returned }) => returned > EVENTS, restartAs: 'careless' }, () =>
        scene.expectInOrder(EVENTS),
      ),
    ),

  'restores the order after a consumer has cancelled its subscription with 100 messages in progress': () =>
    withBank('deployed', { 'x-single-active-consumer': true }, async (scene) => {
      const leaving = await scene.bank.add('statements', 'careless');
      const arriving = await scene.bank.add('statements', 'careless');
      await scene.whileLocked(async () => {
        await scene.publish(EVENTS);
        await leaving.request('/cancel', {});
        await scene.untilConsumer(arriving, 'later events have overtaken', ({ acknowledged }) => acknowledged >= PREFETCH);
        await leaving.kill();
      });
      await scene.expectInOrder(EVENTS);
    }),

  'holds the keys whose events the default delivery limit has dropped, until they are republished': () =>
    withBank('limited', { ...QUORUM, 'x-delivery-limit': 20 }, (scene) => {
      const isOver = ({ ready, received, returned }: Counts) => ready === 0 && received === returned && returned >= 20 * PREFETCH;
      return scene.afterOutage({ events: PREFETCH, isOver, restartAs: 'careless' }, async (statements) => {
        await scene.publish(KEYS);
        await scene.expectHeld(statements, KEYS);
        await scene.republish();
        await scene.expectInOrder(PREFETCH + KEYS);
      });
    }),
};

const onKafka = {
  'holds a key whose earlier events were compacted away': () =>
    withBank('compacted', { 'cleanup.policy': 'compact', 'segment.ms': '100', 'min.cleanable.dirty.ratio': '0' }, async (scene) => {
      const statements = await scene.bank.add('statements', 'plain');
      await statements.kill();
      await scene.publish(21, 1);
      await runClient(broker, 'compact.mjs', 'compacted', 'a0');
      statements.start('plain');
      await scene.expectHeld(statements, 1);
    }),

  'accepts a backlog of large events, and more events after close': async () => {
    expect(await runClient(broker, 'large-events.mjs')).toEqual(['sent']);
  },

  'makes the recipes say that they cannot read LZ4': () =>
    withBank('compressed', { 'compression.type': 'lz4' }, async (scene) => {
      for (const style of ['plain', 'nest'] as const) await scene.bank.add('statements', style);
      await scene.publish(KEYS);
      const consumers = scene.bank.services.slice(1);
      await scene.bank.until('both have exited', () => consumers.every(({ isRunning }) => !isRunning));
      await scene.bank.until('both say why', () => consumers.every(({ log }) => log.includes('LZ4 compression not implemented: KafkaJS')));
    }),
};

for (const { name, title, isInstalled, start } of brokerKinds) {
  (isInstalled() && postgres.url !== null ? describeInMatrix : describe.skip)(title, () => {
    beforeAll(async () => {
      broker = await start();
    });
    afterAll(() => broker.stop());

    it.each(Object.entries({ ...onBoth, ...(name === 'kafka' ? onKafka : onRabbitMq) }))('%s', (_title, test) => test(), WITHIN_MS);
  });
}
