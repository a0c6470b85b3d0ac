/**
 * The process of one of the order's services, whose argument names its library. A message with a `setup` starts a Nest application and one
 * without closes it, so that all layouts of a benchmark run on code that V8 has already optimized.
 */
import { subscribe } from 'node:diagnostics_channel';
import { type INestApplication, Module, type ModuleMetadata, type Type } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import type { NestExpressApplication } from '@nestjs/platform-express';
import { FastifyAdapter } from '@nestjs/platform-fastify';
import { TypeOrmModule } from '@nestjs/typeorm';
import { isMysql } from '../../../support/chosen-server.js';
import { entities } from './business.js';
import type { Setup } from './setup.js';

interface Library {
  readonly moduleOf: (setup: Setup) => ModuleMetadata;
  readonly migrations?: Type[];
}

process.env.NODE_ENV = 'production';

// The other products must not load Assent's library, and pay for its async context.
const { moduleOf, migrations = [] } = (await import(`./${process.argv[2]}-service.js`)) as Library;

/** Those that this process has received, and those that it has sent to its coordinator, so that each request of an order counts once. */
let requests = 0;
let coordinatorUrl: string | undefined;

for (const channel of ['http.server.request.start', 'http2.server.stream.start']) {
  subscribe(channel, () => {
    requests += 1;
  });
}
subscribe('undici:request:create', (message) => {
  const { request } = message as { readonly request: { readonly origin: unknown } };
  if (String(request.origin).replace(/\/$/, '') === coordinatorUrl) requests += 1;
});

/** Fastify's default. With Node's five seconds, each round would begin by reconnecting. */
const KEEP_ALIVE_MS = 72_000;

const createOn = {
  fastify: (module: Type) => NestFactory.create(module, new FastifyAdapter({ forceCloseConnections: true }), { logger: ['error'] }),
  async express(module: Type) {
    const app = await NestFactory.create<NestExpressApplication>(module, { logger: ['error'], forceCloseConnections: true });
    // Only Assent's calls bypass Express, so these would cost the other products more.
    app.disable('etag').disable('x-powered-by');
    app.getHttpServer().keepAliveTimeout = KEEP_ALIVE_MS;
    return app;
  },
};

async function start(setup: Setup): Promise<INestApplication> {
  const mysqlType = isMysql ? 'mysql' : 'mariadb';
  const type = setup.databaseUrl.startsWith('postgres') ? 'postgres' : mysqlType;
  const tables = { entities: entities[setup.role], synchronize: true, migrations, migrationsRun: true };
  const database = TypeOrmModule.forRoot({ type, url: setup.databaseUrl, ...tables });
  const { imports = [], ...members } = moduleOf(setup);

  @Module({ imports: [database, ...imports], ...members })
  class Service {}

  const app = await createOn[setup.platform](Service);
  await app.listen(setup.port, '127.0.0.1');
  return app;
}

let running: INestApplication | undefined;

async function replaceApplication(setup: Setup | undefined): Promise<void> {
  await running?.close();
  coordinatorUrl = setup?.coordinatorUrl;
  running = setup && (await start(setup));
  process.send?.('replaced');
}

process.on('message', ({ setup, count }: { readonly setup?: Setup; readonly count?: 'requests' }) => {
  if (count === undefined) void replaceApplication(setup);
  else process.send?.(requests);
});
process.send?.('loaded');
