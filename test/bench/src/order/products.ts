/** The coordinators under which the order runs. All have their default settings, except that they log only warnings or errors. */
import { freePort } from '../../../support/ports.js';
import { findProgram } from '../../../support/programs.js';
import { DBOS_PACKAGE } from '../dbos-sdk.js';
import { buildDtm, createDtmTables, startDtmNode } from '../dtm-server.js';
import type { Ground } from '../ground.js';
import type { NodeCommand, Running } from '../processes.js';
import { startRestateServer } from '../restate/server.js';
import { type Role, roles } from './business.js';
import type { Setup } from './setup.js';

export type CoordinatorNode = Pick<Running, 'baseUrl'> & Partial<Running>;

export interface Product {
  readonly library: 'assent' | 'dtm' | 'restate' | 'dbos' | 'none';
  /** The folder `dist` of the coordinator and the services; default: this one. */
  readonly build?: string;
  /** Default: 24. */
  readonly nodeVersion?: 20 | 24;
  readonly options?: Omit<Setup['options'], 'keys'>;
  readonly setup?: Pick<Setup, 'handlers' | 'packages' | 'endpointPort'>;
  createTables?(databaseUrl: string): Promise<void>;
  startNode(databaseUrl: string, serviceUrls: Setup['serviceUrls']): Promise<CoordinatorNode>;
  /** Runs when the services listen. */
  deploy?(): Promise<void>;
}

/** While a process waits for its next round, V8's memory reducer would discard its optimized code, which can triple its CPU time. */
export function nodeOf({ nodeVersion = 24 }: Pick<Product, 'nodeVersion'>): NodeCommand {
  const program = findProgram(`node-${nodeVersion}`);
  if (program === null) throw new Error(`Node ${nodeVersion} could not be downloaded`);
  return [program, '--no-memory-reducer'];
}

export function signingKeyOf(role: Role): string {
  return `whsec_${Buffer.alloc(32, role).toString('base64')}`;
}

export function assentProduct(ground: Ground, variant: Pick<Product, 'build' | 'nodeVersion' | 'options' | 'setup'> = {}): Product {
  const keys = roles.map((role) => `${role}=${signingKeyOf(role)}`);
  const env = { ASSENT_PARTICIPANT_KEYS: keys.join(','), ASSENT_LOG_LEVEL: 'warn' };
  return {
    library: 'assent',
    options: { defaults: '0.7', batches: true },
    ...variant,
    startNode: (databaseUrl, serviceUrls) =>
      ground.coordinator(databaseUrl, serviceUrls, { env, build: variant.build, node: nodeOf(variant) }),
  };
}

export function dtmProduct(ground: Ground): Product {
  const folder = buildDtm(ground);
  return {
    library: 'dtm',
    createTables: (databaseUrl) => createDtmTables(folder, databaseUrl),
    startNode: async (databaseUrl) => ground.started(await startDtmNode(folder, databaseUrl, { LogLevel: 'warn' })),
  };
}

export async function restateProduct(ground: Ground): Promise<Product> {
  const server = await startRestateServer(ground);
  const endpointPort = await freePort();
  return {
    library: 'restate',
    setup: { packages: server.packages, endpointPort },
    startNode: async () => server,
    deploy: () => server.deploy(`http://127.0.0.1:${endpointPort}`, '/orders/ready'),
  };
}

/** DBOS has no server, and keeps its workflows only in PostgreSQL. */
export async function dbosProduct(ground: Ground): Promise<Product> {
  const { url } = await ground.postgresDatabase();
  return { library: 'dbos', setup: { packages: ground.install([DBOS_PACKAGE]) }, startNode: async () => ({ baseUrl: url }) };
}

export const noCoordinator: Product = { library: 'none', startNode: async () => ({ baseUrl: '' }) };
