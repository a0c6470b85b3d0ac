/**
 * The steps of `saga-service.ts` as a plain Restate service, which does less work than a keyed workflow. It is served over HTTP/2, so an
 * invocation needs no replay. The arguments are the folder in which Restate is installed and the port.
 */
import { createServer } from 'node:http2';
import { resultOf, type Shape } from '../long/shapes.js';
import { type Context, loadSdk } from './sdk.js';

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

const [folder = '', port] = process.argv.slice(2);
const sdk = loadSdk(folder);
const handler = sdk.createEndpointHandler({ services: [sdk.service({ name: 'sagas', handlers: { inline, ten, long } })] });
createServer(handler).listen(Number(port), '127.0.0.1', () => process.send?.('listening'));
