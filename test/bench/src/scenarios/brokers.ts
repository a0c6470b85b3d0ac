/**
 * The outbox relay on PostgreSQL against the broker's bare client, and an ordered consumer against a plain one. `throughput.mjs` and
 * `backlog.mjs` in `test/brokers` describe the loads.
 */
import { brokerKinds, runClient } from '../../../support/brokers.js';
import { postgresIsInstalled } from '../../../support/postgres.js';
import type { Bench, Scenario } from './scenario.js';

type Round = Readonly<Record<'relay' | 'bare' | 'unordered', number>>;

export const brokers: Scenario = {
  name: 'brokers',
  title: 'the outbox relay on Kafka and RabbitMQ, against their bare clients with the same acknowledgements',
  async run(bench) {
    const { ground, settings, figures } = bench;
    for (const { name, title, isInstalled, start } of brokerKinds) {
      if (!isInstalled()) {
        bench.say(`${title} is not installed`);
        continue;
      }
      const broker = ground.started(await start());
      const { url } = await ground.postgresDatabase();
      const rounds = await runClient<Round[]>(broker, 'throughput.mjs', url, ...(settings.isQuick ? ['2000', '1'] : ['10000', '5']));
      figures.add(
        `brokers.${name}.ratio`,
        'ratio',
        rounds.map(({ relay, bare }) => relay / bare),
      );
      for (const load of ['relay', 'bare', 'unordered'] as const)
        figures.add(
          `brokers.${name}.${load}_per_s`,
          'per second',
          rounds.map((round) => round[load]),
        );
      await broker.stop();
    }
    await consumeBacklog(bench);
  },
};

async function consumeBacklog({ ground, settings, figures, say }: Bench): Promise<void> {
  if (!postgresIsInstalled()) return say('the backlog of a consumer is skipped: it requires PostgreSQL');
  const { url } = await ground.postgresDatabase();
  type Rates = Readonly<Record<'plain' | 'ordered', number>>;
  const rounds = await runClient<Rates[]>({ url: '' }, 'backlog.mjs', url, ...(settings.isQuick ? ['500', '1'] : ['5000', '5']));
  figures.add(
    'brokers.backlog.ordered_ratio',
    'ratio',
    rounds.map(({ ordered, plain }) => ordered / plain),
  );
  for (const consumer of ['plain', 'ordered'] as const)
    figures.add(
      `brokers.backlog.${consumer}_per_s`,
      'per second',
      rounds.map((round) => round[consumer]),
    );
}
