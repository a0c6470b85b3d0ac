/** Loads the services, and with them the library, on one major version of Nest. */
import { createRequire } from 'node:module';
import { resolve } from 'node:path';
import { until } from '../../support/until.js';
import { captureWarnings } from '../../support/warnings.js';
import type * as Services from './services.js';

export type Kit = typeof Services;

export const loaderOf = (major: number) => createRequire(resolve(`test/propagation/nest-${major}/package.json`));

export function servicesOnNest(major: number): Kit {
  return loadOnNest(major, './services.js');
}

/** `path` is relative to this folder. */
export function loadOnNest<Exports extends object>(major: number, path: string): Exports {
  selectNest(major);
  return jest.requireActual<Exports>(path);
}

/** The library imports parts of Nest only when it needs them, so the version must also be selected while the enclosing tests run. */
export function useNest(major: number): void {
  beforeAll(() => selectNest(major));
  // The gRPC server of Nest 10 calls a deprecated method.
  captureWarnings('Calling start() is no longer necessary');
}

function selectNest(major: number): void {
  const load = loaderOf(major);
  for (const name of ['common', 'core', 'microservices', 'microservices/context/rpc-proxy.js', 'axios'])
    jest.doMock(`@nestjs/${name}`, () => load(`@nestjs/${name}`) as unknown);
  jest.resetModules();
}

type Admin = Record<'connect' | 'createTopics' | 'fetchTopicOffsets' | 'disconnect', (argument?: unknown) => Promise<unknown>>;

/** A consumer of kafkajs fails to start while the broker is still creating one of its topics. */
export async function createTopics(broker: string, names: readonly string[]): Promise<void> {
  const { Kafka } = loaderOf(12)('kafkajs') as { readonly Kafka: new (options: object) => { admin(): Admin } };
  const admin = new Kafka({ brokers: [broker], logLevel: 0 }).admin();
  await admin.connect();
  try {
    await admin.createTopics({ topics: names.map((topic) => ({ topic })), waitForLeaders: false, timeout: 60_000 });
    const offsets = () => Promise.all(names.map((topic) => admin.fetchTopicOffsets(topic)));
    await until('the topics exist', () => offsets().then(Boolean, () => false));
  } finally {
    await admin.disconnect();
  }
}
