/**
 * Nest applications that set no option for batches, and keep a tenant for each of their own requests in the usual ways. Their handlers
 * report the tenant that they have inherited, store their own, await, and read it again. The parent process receives the URLs.
 */
import 'reflect-metadata';
import { AsyncLocalStorage } from 'node:async_hooks';
import { setTimeout as pause } from 'node:timers/promises';
import { Controller, Get, Inject, Injectable, Module, Scope } from '@nestjs/common';
import { ContextIdFactory, ModuleRef, NestFactory, REQUEST } from '@nestjs/core';
import { FastifyAdapter } from '@nestjs/platform-fastify';
import { TypeOrmModule } from '@nestjs/typeorm';
import { createNamespace } from 'cls-hooked';
import { ClsModule, ClsServiceManager } from 'nestjs-cls';
import { Action, Compensate, ParticipantModule, Saga, SagaStep } from '../../dist/libs/participant/src/index.js';

const [keys, url, firstPort] = process.argv.slice(2);
const cls = ClsServiceManager.getClsService();
const hooked = createNamespace('tenants');
const storage = new AsyncLocalStorage();

/** The header also comes with each batch, as from a gateway. */
const tenantOf = (request) => request.headers['x-tenant'];
const decorate = (type, method, decorator) => decorator(type.prototype, method, Object.getOwnPropertyDescriptor(type.prototype, method));

/** Each way has `read`, `enter` for a handler, and either modules or a middleware for the application's requests. */
function nestjsCls(form, requestOf) {
  const setup = (service, subject) => service.set('tenant', tenantOf(requestOf(subject)));
  return {
    imports: [ClsModule.forRoot({ [form]: { mount: true, setup } })],
    read: () => cls.get('tenant'),
    enter: (tenant, work) =>
      cls.run(() => {
        cls.set('tenant', tenant);
        return work();
      }),
  };
}

function withMiddleware(read, enter) {
  return { read, enter, middleware: (request, _response, next) => enter(tenantOf(request), next) };
}

const httpRequestOf = (context) => context.switchToHttp().getRequest();
const ways = {
  'nestjs-cls as middleware': () => nestjsCls('middleware', (request) => request),
  'nestjs-cls as a guard': () => nestjsCls('guard', httpRequestOf),
  'nestjs-cls as an interceptor': () => nestjsCls('interceptor', httpRequestOf),
  'cls-hooked': () =>
    withMiddleware(
      () => hooked.get('tenant'),
      (tenant, work) =>
        hooked.runAndReturn(() => {
          hooked.set('tenant', tenant);
          return work();
        }),
    ),
  'AsyncLocalStorage.run': () =>
    withMiddleware(
      () => storage.getStore(),
      (tenant, work) => storage.run(tenant, work),
    ),
  'AsyncLocalStorage.enterWith': () =>
    withMiddleware(
      () => storage.getStore(),
      (tenant, work) => {
        storage.enterWith(tenant);
        return work();
      },
    ),
};

class Session {
  constructor(request) {
    this.tenant = request && tenantOf(request);
  }
}
Injectable({ scope: Scope.REQUEST })(Session);
Inject(REQUEST)(Session, undefined, 0);

function providersOf({ read, enter }) {
  class Tenancy {
    constructor(moduleRef) {
      this.moduleRef = moduleRef;
    }

    observe({ tenant }) {
      const inherited = read();
      return enter(tenant, async () => {
        const session = await this.moduleRef.resolve(Session, ContextIdFactory.create());
        const inheritedBySession = session.tenant;
        session.tenant = tenant;
        await pause(1);
        return { inherited, inheritedBySession, own: read(), ofSession: session.tenant };
      });
    }

    job(payload, saga) {
      return saga.run('work', () => this.observe(payload), { undo: 'none' });
    }

    undo() {}
  }
  Inject(ModuleRef)(Tenancy, undefined, 0);
  decorate(Tenancy, 'job', Saga('job'));
  decorate(Tenancy, 'observe', Action());
  decorate(Tenancy, 'undo', Compensate());
  SagaStep('step')(Tenancy);
  return [Tenancy, Session];
}

async function start({ imports = [], middleware, ...way }, adapter, listen) {
  const paths = [];
  class Status {
    status() {
      return { tenant: way.read(), paths };
    }
  }
  decorate(Status, 'status', Get());
  Controller()(Status);
  class AppModule {}
  const options = { name: 'flows', keys, isolationLevel: 'READ COMMITTED', createTables: true, listen };
  const modules = [TypeOrmModule.forRoot({ type: 'mariadb', url }), ParticipantModule.forRoot(options)];
  Module({ imports: [...imports, ...modules], controllers: [Status], providers: providersOf(way) })(AppModule);

  const app = await NestFactory.create(AppModule, ...adapter, { logger: ['error'] });
  app.use((request, _response, next) => {
    paths.push(request.url);
    next();
  });
  if (middleware !== undefined) app.use(middleware);
  await app.listen(0, '127.0.0.1');
  return app.getUrl();
}

const urls = {};
for (const [index, [name, wayOf]] of Object.entries(ways).entries()) {
  const onExpress = await start(wayOf(), []);
  urls[`Express with ${name}`] = { application: onExpress, calls: onExpress };
  const listen = { host: '127.0.0.1', port: Number(firstPort) + index };
  const onFastify = await start(wayOf(), [new FastifyAdapter()], listen);
  urls[`its own port with ${name}`] = { application: onFastify, calls: `http://127.0.0.1:${listen.port}` };
}
process.send(urls);
