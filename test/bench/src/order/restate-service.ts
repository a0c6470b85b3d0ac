/**
 * A service of the order with Restate. The order's handler calls the services in `ctx.run`, and is served over HTTP/2, so it needs no
 * replay. As with the other products, the customer calls the order service, which starts the saga under the order's id.
 */
import { createServer, type Http2Server } from 'node:http2';
import { Body, Controller, type ModuleMetadata, Post } from '@nestjs/common';
import { Pool } from 'undici';
import { post } from '../load/index.js';
import { type Context, loadSdk } from '../restate/sdk.js';
import type { LongOrder, Order } from './business.js';
import type { Setup } from './setup.js';
import { moduleWithSteps, requireSuccess, Steps } from './steps.js';

@Controller()
class Orders {
  private readonly ingress: Pool;
  private endpoint: Http2Server | undefined;

  constructor(private readonly steps: Steps) {
    this.ingress = new Pool(steps.setup.coordinatorUrl, { keepAliveTimeout: 60_000 });
  }

  onModuleInit(): void {
    const { packages = '', endpointPort } = this.steps.setup;
    const sdk = loadSdk(packages);
    const checkout = async (context: Context, order: Order) => {
      const isPlaced = await this.steps.runAll(order, (name, step) => context.run(name, step));
      if (!isPlaced) throw new sdk.TerminalError('The order is declined', { errorCode: 409 });
    };
    const long = (context: Context, order: LongOrder) => this.steps.runLong(order, (name, step) => context.run(name, step));
    const services = [sdk.service({ name: 'orders', handlers: { checkout, long, ready: async () => true } })];
    this.endpoint = createServer(sdk.createEndpointHandler({ services })).listen(endpointPort, '127.0.0.1');
  }

  /** Frees the port for the next layout. Restate keeps its session, so this does not wait for that. */
  onApplicationShutdown(): void {
    this.endpoint?.close();
  }

  @Post('saga')
  saga(@Body() order: Order) {
    return this.invoke('checkout', order);
  }

  @Post('long')
  long(@Body() order: LongOrder) {
    return this.invoke('long', order);
  }

  private invoke(handler: string, order: Order): Promise<void> {
    const headers = { 'content-type': 'application/json', 'idempotency-key': order.id };
    return post(this.ingress, `/orders/${handler}`, JSON.stringify(order), requireSuccess, headers);
  }
}

export function moduleOf(setup: Setup): ModuleMetadata {
  return moduleWithSteps(setup, Orders);
}
