/**
 * Services with `batches: true` whose step stores a tenant, awaits, and reads it again. The arguments name the services to start, and the
 * parent process receives their URLs and warnings as messages.
 */
import 'reflect-metadata';
import { AsyncLocalStorage } from 'node:async_hooks';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { setTimeout as pause } from 'node:timers/promises';
import { createAdaptorServer } from '@hono/node-server';
import { Module } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { ExpressAdapter } from '@nestjs/platform-express';
import { FastifyAdapter } from '@nestjs/platform-fastify';
import { context, ROOT_CONTEXT } from '@opentelemetry/api';
import express from 'express';
import { Hono } from 'hono';
import { contextStorage, tryGetContext } from 'hono/context-storage';
import { ClsMiddleware, ClsModule, ClsServiceManager } from 'nestjs-cls';
import { ParticipantModule, Saga } from '../../dist/libs/participant/src/bindings/nest-pool/index.js';
import { createParticipant } from '../../dist/libs/participant/src/bindings/standalone/index.js';

const options = { name: 'flows', keys: process.env.TENANTS_KEY, batches: true };
const cls = ClsServiceManager.getClsService();
const telemetry = new AsyncLocalStorage();
context.setGlobalContextManager({ active: () => telemetry.getStore() ?? ROOT_CONTEXT, with: (one, work) => telemetry.run(one, work) });
const terminated = once(process, 'SIGTERM');

async function work({ tenant, does }) {
  const store = tryGetContext() ?? (cls.isActive() ? cls : new Map());
  store.set('tenant', tenant);
  if (does === 'hold') await terminated;
  await pause(1);
  return store.get('tenant');
}

const job = (payload, saga) => saga.run('work', () => work(payload), { undo: 'none' });

async function nest(adapter, excluded, logger) {
  class Jobs {
    job(payload, saga) {
      return job(payload, saga);
    }
  }
  Saga('job')(Jobs.prototype, 'job', Object.getOwnPropertyDescriptor(Jobs.prototype, 'job'));
  class AppModule {
    configure(consumer) {
      // Nest ignores exclusions for the class itself, because its `use` is a field instead of a method.
      consumer
        .apply(new ClsMiddleware().use)
        .exclude(...excluded)
        .forRoutes('{*path}');
    }
  }
  Module({ imports: [ClsModule.forRoot(), ParticipantModule.forRoot(options)], providers: [Jobs] })(AppModule);
  const app = await NestFactory.create(AppModule, adapter, { logger });
  return app.enableShutdownHooks().listen(0, '127.0.0.1');
}

/** The participant starts with its first request, which is inside the middleware. */
async function standalone(serverOf, logger) {
  const flows = createParticipant({ ...options, logger });
  flows.saga('job', job);
  const server = serverOf(flows).listen(0, '127.0.0.1');
  process.once('SIGTERM', () => server.close(() => flows.stop().then(() => process.exit())));
  await once(server, 'listening');
  return server;
}

const onHono = (app) => (flows) => createAdaptorServer({ fetch: app.post('/assent/*', (c) => flows.fetch(c.req.raw)).fetch });
const onExpress = (middleware) => (flows) => createServer(express().use(middleware, flows.listener));
const traced = (request, _response, next) => context.with(ROOT_CONTEXT.setValue(Symbol.for('url'), request.url), next);

function entering(_request, _response, next) {
  cls.enterWith({});
  next();
}

const services = {
  'Nest on Fastify with nestjs-cls': (log) => nest(new FastifyAdapter(), [], log),
  'Nest on Fastify that excludes /assent': (log) => nest(new FastifyAdapter(), ['assent/{*path}'], log),
  'Nest on Express with nestjs-cls': (log) => nest(new ExpressAdapter(), [], log),
  'Express with enterWith': (log) => standalone(onExpress(entering), log),
  'Express with OpenTelemetry': (log) => standalone(onExpress(traced), log),
  Hono: (log) => standalone(onHono(new Hono()), log),
  'Hono with contextStorage': (log) => standalone(onHono(new Hono().use(contextStorage())), log),
  'Hono inside a store of the whole process': (log) => new AsyncLocalStorage().run({}, () => standalone(onHono(new Hono()), log)),
};

const logger = { log() {}, info() {}, warn: (warning) => process.send({ warning }), error: console.error };
const urls = {};
for (const name of process.argv.slice(2)) {
  const server = await services[name](logger);
  // A connection that stays open therefore blocks the shutdown for longer than any test waits.
  server.keepAliveTimeout = 3_600_000;
  urls[name] = `http://127.0.0.1:${server.address().port}`;
}
process.send({ urls });
