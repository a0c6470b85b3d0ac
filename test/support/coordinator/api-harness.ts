/** The application with a scripted engine and without a database, for tests of the API. */
import { type Engine } from '@assent/engine';
import { EngineMetrics, EngineMonitor } from '@assent/observability';
import { type OpenedStore } from '@assent/store';
import { traceIdOf } from '@assent/transport';
import type { NestFastifyApplication } from '@nestjs/platform-fastify';
import type { Logger } from 'pino';
import { announcementNotSigned } from '../../../apps/coordinator/src/calling/announcement.js';
import { type Calling, CallingHandle } from '../../../apps/coordinator/src/calling/calling.js';
import { type AccessConfiguration, type Limits, readConfiguration } from '../../../apps/coordinator/src/configuration/index.js';
import { createApplication } from '../../../apps/coordinator/src/coordinator.js';
import { ApiKeys } from '../../../apps/coordinator/src/rest/access/index.js';
import { ApiError } from '../../../apps/coordinator/src/rest/errors.js';
import { EngineHandle, StoreHandle } from '../../../apps/coordinator/src/rest/handles.js';
import { MemoryDatabase, MemoryTransactionSearch, MemoryTransactionStore } from '../../sim/simulator/stores/index.js';

export interface Logged {
  readonly fields: object;
  readonly message: string;
}

export interface ApiHarness {
  readonly app: NestFastifyApplication;
  /** Unexpected errors of requests. */
  readonly logged: Logged[];
  use(engine: Engine): void;
}

const environment = {
  ASSENT_NODE_NAME: 'test',
  ASSENT_PARTICIPANTS: 'inventory=http://inventory,payment=http://payment,shipping=http://shipping',
  ASSENT_ALLOWED_ORIGINS: 'https://mail.internal',
  ASSENT_ALLOWED_HOSTS: 'assent.internal',
};

/** A store without transactions and tables. */
function emptyStore(): OpenedStore {
  const database = new MemoryDatabase(() => Date.now());
  const store = {
    store: new MemoryTransactionStore(database),
    search: new MemoryTransactionSearch(database),
    participants: { readControls: async () => [] },
    get dataSource(): never {
      throw new Error('The test scripted no database');
    },
  };
  return store as unknown as OpenedStore;
}

/** No participants. */
const noCalls = {
  invoker: { loads: () => new Map() },
  registry: {
    announce: () => Promise.reject(new ApiError(announcementNotSigned, 'The test scripted no participants.')),
    read: async () => ({ contracts: [], instances: [], unserved: [], missing: [] }),
  },
} as unknown as Calling;

/** Starts the application without listening: use `app.inject`. `access`: `null` turns access control off. */
export async function startApi(limits: Partial<Limits> = {}, access: AccessConfiguration | null = null): Promise<ApiHarness> {
  const logged: Logged[] = [];
  const quiet = () => undefined;
  // Background work logs that there are no tables. Only failed requests have the field `failure`.
  const error = (fields: object, message: string) => void ('failure' in fields && logged.push({ fields, message }));
  const logger = { info: quiet, warn: quiet, error } as unknown as Logger;
  const metrics = new EngineMetrics();
  const monitor = new EngineMonitor({ metrics, logger, traceIdOf, tracer: null });
  const defaults = readConfiguration(environment);
  // The token issuers of tests run on this machine.
  const mode = access === null ? defaults.mode : 'development';
  const configuration = { ...defaults, mode, access, limits: { ...defaults.limits, ...limits } };
  const app = await createApplication(configuration, { logger, metrics, monitor, tracer: null }, false);
  app.get(StoreHandle).open(emptyStore());
  app.get(CallingHandle).current = noCalls;
  await app.get(ApiKeys).open({ inForce: async () => [] });
  const use = (engine: Engine) => {
    app.get(EngineHandle).current = engine;
  };
  return { app, logged, use };
}
