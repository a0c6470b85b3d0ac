/**
 * The steps of `saga-service.ts` as a plain Restate service, which does less work than a keyed workflow. It is served over HTTP/2, so an
 * invocation needs no replay. The arguments are the folder in which Restate is installed and the port.
 */
import { createServer } from 'node:http2';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { resultOf, type Shape } from '../long/shapes.js';

interface Context {
  run<Result>(name: string, action: () => Promise<Result>): Promise<Result>;
}

interface Sdk {
  service(definition: { readonly name: string; readonly handlers: object }): object;
  createEndpointHandler(options: { readonly services: readonly object[] }): () => void;
}

async function inline(context: Context): Promise<string> {
  await context.run('stock', async () => 'done');
  return context.run('charge', async () => 'done');
}

async function ten(context: Context): Promise<string> {
  for (let number = 1; number < 10; number += 1) await context.run(`step-${number}`, async () => 'done');
  return context.run('charge', async () => 'done');
}

async function long(context: Context, shape: Shape): Promise<string> {
  for (let step = 0; step < shape.steps; step += 1) await context.run(`step-${step}`, async () => resultOf(shape, step));
  return 'done';
}

function withResolvers(): object {
  let settlers = {};
  const promise = new Promise((resolve, reject) => {
    settlers = { resolve, reject };
  });
  return { promise, ...settlers };
}

// The SDK needs this method, which Node 20 lacks.
if (!('withResolvers' in Promise)) Object.assign(Promise, { withResolvers });

const [folder = '', port] = process.argv.slice(2);
process.env.RESTATE_LOGGING = 'ERROR';
const sdk = createRequire(join(folder, 'index.js'))('@restatedev/restate-sdk') as Sdk;
const handler = sdk.createEndpointHandler({ services: [sdk.service({ name: 'sagas', handlers: { inline, ten, long } })] });
createServer(handler).listen(Number(port), '127.0.0.1', () => process.send?.('listening'));
