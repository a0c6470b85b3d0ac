/** A coordinator and the instances of one service behind a load balancer, all of one build. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { freePort } from '../../../support/ports.js';
import { Balancer } from './balancer.js';
import { ServiceProcess } from './service-process.js';

const KEY = `whsec_${Buffer.alloc(32, 7).toString('base64')}`;

interface LoneServiceOptions {
  readonly name: string;
  /** The service's main file, which reads `PORT`, `KEY`, `COORDINATOR_URL` and `DATABASE_URL`, and answers `/ready`. */
  readonly entry: string;
  /** The `dist` of the last release. By default, this build runs. */
  readonly build?: string | undefined;
  readonly coordinatorDatabaseUrl: string;
  /** One for each instance. */
  readonly databaseUrls: readonly string[];
  readonly env?: Readonly<Record<string, string>>;
}

export interface LoneService {
  readonly coordinatorUrl: string;
  readonly instanceUrls: readonly string[];
}

export async function withLoneService<T>(options: LoneServiceOptions, work: (service: LoneService) => Promise<T>): Promise<T> {
  const { name, entry, build, coordinatorDatabaseUrl, databaseUrls } = options;
  const home = mkdtempSync(join(tmpdir(), `assent-${name}-`));
  const coordinatorPort = await freePort();
  const coordinatorUrl = `http://127.0.0.1:${coordinatorPort}`;
  const instances: ServiceProcess[] = [];
  for (const [index, databaseUrl] of databaseUrls.entries()) {
    const port = await freePort();
    const env = { KEY, PORT: String(port), COORDINATOR_URL: coordinatorUrl, DATABASE_URL: databaseUrl, ...options.env };
    const baseUrl = `http://127.0.0.1:${port}`;
    instances.push(new ServiceProcess({ app: name, label: `${name}-${index}`, home, build, entry, env, baseUrl, readyPath: '/ready' }));
  }
  const balancer = await Balancer.open(instances[0]!.port);
  balancer.spreadOver(instances.map(({ port }) => port));
  const env = {
    ASSENT_KEYS_FILE: join(home, 'keys.json'),
    ASSENT_MODE: 'development',
    ASSENT_HTTP_PORT: String(coordinatorPort),
    ASSENT_DATABASE_URL: coordinatorDatabaseUrl,
    ASSENT_PARTICIPANTS: `${name}=${balancer.url}`,
    ASSENT_PARTICIPANT_KEYS: `${name}=${KEY}`,
  };
  const names = { app: 'coordinator', label: 'coordinator', readyPath: '/health/ready' };
  const coordinator = new ServiceProcess({ ...names, home, build, env, baseUrl: coordinatorUrl });
  try {
    // The first instance creates the tables.
    await Promise.all([coordinator.start(), instances[0]!.start()]);
    await Promise.all(instances.slice(1).map((one) => one.start()));
    return await work({ coordinatorUrl, instanceUrls: instances.map(({ baseUrl }) => baseUrl) });
  } finally {
    await Promise.all([coordinator, ...instances].map((one) => one.killHard()));
    await balancer.close();
    rmSync(home, { recursive: true, force: true });
  }
}
