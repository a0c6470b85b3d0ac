/** The service of examples/subscription with an embedded coordinator. Its payment provider is a file, which survives a kill. */
import { appendFileSync } from 'node:fs';
import { NestFactory } from '@nestjs/core';
import { FastifyAdapter } from '@nestjs/platform-fastify';
import { billingModule } from '../../../../examples/subscription/src/billing.js';

const module = billingModule(
  { database: 'sqlite:assent.sqlite' },
  { charge: async (invoice, { key }) => appendFileSync('charges.jsonl', `${JSON.stringify({ ...invoice, key })}\n`) },
);
const adapter = new FastifyAdapter();
adapter.getInstance().get('/ready', async () => ({}));
const app = await NestFactory.create(module, adapter, { logger: ['error', 'warn'] });
await app.listen(Number(process.env.PORT), '127.0.0.1');
