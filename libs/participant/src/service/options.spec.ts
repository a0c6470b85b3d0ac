/** Invalid options must fail at the start, not at the first call. */

import type { AssentModuleAsyncOptions } from '@assent/client/nest';
import { COORDINATOR } from '@assent/embedded';
import type { FactoryProvider } from '@nestjs/common';
import { openDataSource, openSqlite } from '../../test/support/data-sources.js';
import { KEY } from '../../test/support/running-service.js';
import { consumerOf, OnOutcome, outcomesOf } from '../bindings/nest/on-event.js';
import { OutcomesModule } from '../bindings/nest-typeorm/modules.js';
import { handlerOf } from '../features/consumers/handler.js';
import { LocalTransactions, type OutboxAsyncOptions, type OutcomesAsyncOptions, ParticipantModule } from '../index.js';

/** Runs the module's provider of options as at boot, and that of the coordinator, which asks for the key. */
async function readAtBoot(module: { readonly providers?: readonly unknown[] }): Promise<unknown> {
  const providers = (module.providers ?? []) as readonly FactoryProvider<unknown>[];
  const options = await providers[0]?.useFactory();
  providers.find(({ provide }) => provide === COORDINATOR)?.useFactory(options, { storage: {} });
  return options;
}

describe('the options of a participant', () => {
  const participant = (options: object) =>
    readAtBoot(ParticipantModule.forRoot({ name: 'theatre', keys: KEY, isolationLevel: 'READ COMMITTED', ...options }));

  it.each([
    [{ workMs: 2_592_000_000 }, 'workMs is 2592000000, but must be a whole number from 1 to 2147483647'],
    [{ workMs: Number.POSITIVE_INFINITY }, 'workMs is Infinity'],
    [{ lockWaitMs: Number.POSITIVE_INFINITY }, 'lockWaitMs is Infinity'],
    [{ lockWaitMs: '2000' }, 'lockWaitMs is "2000"'],
    [{ lockWaitMs: 2_147_483_647 }, 'lockWaitMs is 2147483647, but must be a whole number from 1 to 86400000'],
    [{ retentionMs: 0 }, 'retentionMs is 0'],
    [{ maxConcurrentCalls: 0 }, 'maxConcurrentCalls is 0'],
    [{ maxBodyBytes: Number.NaN }, 'maxBodyBytes is NaN'],
    [{ name: 'theatre.seat' }, 'name is "theatre.seat"'],
    [{ keys: undefined }, 'keys is undefined'],
    [{ http: 'no' }, 'http is "no", but must be "served" or "off"'],
    [{ batches: 'true' }, 'batches is "true", but must be true or false'],
    [{ nats: { servers: [] } }, 'nats of ParticipantModule: servers is []'],
    [{ nats: { servers: 'nats:4222', pingInterval: -1 } }, 'pingInterval is -1'],
    [{ announce: { endpoints: ['theatre:4102'] } }, 'endpoints is ["theatre:4102"]'],
    [{ coordinator: { urls: ['assent'] } }, 'coordinator of ParticipantModule: urls is ["assent"]'],
    [{ coordinator: { urls: [] } }, 'urls is []'],
    [{ coordinator: 'http://assent:4100' }, 'coordinator is "http://assent:4100", but must be an object with options'],
    [{ nats: null }, 'nats is null'],
    [{ announce: null }, 'announce is null'],
    [{ announce: { endpoints: ['http://theatre:4102'] } }, 'announce needs the address of a coordinator'],
  ])('refuse %p', async (options, problem) => {
    await expect(participant(options)).rejects.toThrow(problem);
  });

  it.each([undefined, '', ['']])('name the variable of a key that is %p', async (keys) => {
    const rejected = expect(participant({ name: 'box-office', keys })).rejects;
    await rejected.toThrow(
      /^ParticipantModule: keys is (undefined|empty)\. Set BOX_OFFICE_KEY, .* "assent dev" prints .*\.assent\/keys\.json\)\.$/,
    );
  });

  it('say where production keeps a missing key', async () => {
    const environment = jest.replaceProperty(process, 'env', { NODE_ENV: 'production' });
    const starting = participant({ keys: undefined, coordinator: { urls: ['http://localhost:4100'] } });
    await expect(starting.finally(() => environment.restore())).rejects.toThrow(/keys is undefined.* in ASSENT_PARTICIPANT_KEYS/);
  });

  it('are accepted if they are valid or undefined', async () => {
    const announce = { endpoints: ['http://theatre:4102', 'nats:'] };
    const coordinator = { urls: ['http://assent:4100'], key: undefined };
    await expect(participant({ workMs: 2_147_483_647, lockWaitMs: undefined, announce, coordinator })).resolves.toBeDefined();
  });

  it('use the default of an undefined limit, and reject invalid values', async () => {
    const { dataSource, close } = await openDataSource(openSqlite());
    expect(() => LocalTransactions.of(dataSource, { workMs: 0 })).toThrow('LocalTransactions: workMs is 0');
    const transactions = LocalTransactions.of(dataSource, { workMs: undefined, lockWaitMs: undefined });
    const work = async () => new Promise((resolve) => setTimeout(resolve, 20, 'done'));
    await expect(transactions.run(work)).resolves.toBe('done');
    await close();
  });
});

it('lets the compiler see the credentials of a declared factory as strings', async () => {
  const nats = { servers: ['nats:4222'], token: 'secret' };
  const client: AssentModuleAsyncOptions = { useFactory: () => ({ baseUrl: 'http://assent:4100', key: 'secret' }) };
  const outbox: OutboxAsyncOptions = { useFactory: () => ({ nats }) };
  const outcomes: OutcomesAsyncOptions = { useFactory: () => ({ name: 'shop', nats }) };
  const credentials: (string | undefined)[] = [
    (await client.useFactory()).key,
    (await outbox.useFactory()).nats?.token,
    (await outcomes.useFactory()).nats?.token,
  ];
  expect(credentials).toEqual(['secret', 'secret', 'secret']);
});

describe('the options of consumers', () => {
  const outcomes = (options: object) => readAtBoot(OutcomesModule.forRoot({ name: 'shop', nats: null, ...options }));

  it.each([
    [{ retentionMs: -1 }, 'OutcomesModule: retentionMs is -1'],
    [{ name: 'my shop' }, 'name is "my shop"'],
    [{ operatorKey: '' }, 'operatorKey must be'],
    [{ nats: { servers: [''] } }, 'servers is [""]'],
    [{ retry: { maxIntervalMs: 1e12 } }, 'retry of OutcomesModule: maxIntervalMs is 1000000000000'],
    [{ retry: { attempts: Number.POSITIVE_INFINITY } }, 'attempts is Infinity'],
    [{ retry: { multiplier: Number.NaN } }, 'multiplier is NaN'],
    [{ retry: null }, 'retry is null'],
    [{ nats: undefined }, 'nats is undefined, but must be null or an object with options'],
    [{ nats: 'nats://bus:4222' }, 'nats is "nats://bus:4222"'],
  ])('refuse %p', async (options, problem) => {
    await expect(outcomes(options)).rejects.toThrow(problem);
  });

  it.each([
    [{ concurrency: Number.NaN }, 'Ledger.note: concurrency is NaN'],
    [{ concurrency: 0 }, 'concurrency is 0'],
    [{ retry: { initialIntervalMs: '20' as unknown as number } }, 'retry of Ledger.note: initialIntervalMs is "20"'],
  ])('reject %p of one consumer', (options, problem) => {
    class Ledger {
      @OnOutcome('checkout', { consumer: 'ledger', ...options })
      note(): void {}
    }
    const [declaration] = outcomesOf(Ledger);
    expect(() => declaration && handlerOf({ name: 'shop', retry: {} }, consumerOf(declaration, new Ledger()))).toThrow(problem);
  });
});
