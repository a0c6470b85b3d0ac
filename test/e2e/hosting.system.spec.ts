/** Orders that arrive while the only instance of a Nest service starts or stops, with a separate coordinator. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { AssentClient } from '@assent/client';
import { AssentModule } from '@assent/client/nest';
import { type ClientOptions, ParticipantModule, Saga, type SagaContext } from '@assent/participant/nest';
import { Controller, Inject, Post, type Provider, type Type } from '@nestjs/common';
import { ClientTCP, EventPattern, Transport } from '@nestjs/microservices';
import { ExpressAdapter } from '@nestjs/platform-express';
import { FastifyAdapter } from '@nestjs/platform-fastify';
import { Test } from '@nestjs/testing';
import { lastValueFrom } from 'rxjs';
import { request } from 'undici';
import { Latch } from '../../libs/participant/test/support/latch.js';
import { KEY } from '../../libs/participant/test/support/running-service.js';
import { freePort } from '../support/ports.js';
import { until } from '../support/until.js';
import { CoordinatorProcess } from './support/coordinator-process.js';
import { testFolder } from './support/coordinators.js';

const host = '127.0.0.1';
const folder = testFolder();
let coordinator: CoordinatorProcess;
let port: number;
let begun: Latch;

/** Each test needs a class that no participant has provided before. */
function newSaga(): Type<object> {
  class Buy {
    @Saga('buy')
    async run(_order: object, saga: SagaContext) {
      await saga.run('begin', () => begun.open(), { undo: () => undefined });
      // The coordinator has to call the service again.
      await saga.sleep(300);
    }
  }
  return Buy;
}

@Controller()
class Orders {
  outcome: Promise<string> | undefined;

  constructor(
    @Inject(AssentClient) private readonly assent: AssentClient,
    @Inject('class') private readonly buy: Type<object>,
  ) {}

  @Post('orders')
  @EventPattern('order')
  place(_order: unknown): Promise<string> {
    this.outcome = this.run();
    return this.outcome;
  }

  private async run(): Promise<string> {
    const { status } = await this.assent.handle(this.buy).run({});
    return status;
  }
}

function shop(options: Partial<ClientOptions> = {}, providerOf = (type: Type<object>): Provider => type) {
  begun = new Latch();
  const Buy = newSaga();
  const participant = ParticipantModule.forRoot({ name: 'shop', keys: KEY, coordinator: { urls: [coordinator.url] }, ...options });
  const providers = [providerOf(Buy), { provide: 'class', useValue: Buy }];
  // In this order, Nest stops the participant before the client.
  return Test.createTestingModule({ imports: [AssentModule.forRoot(), participant], controllers: [Orders], providers }).compile();
}

async function sendOrderMessage(options: { host: string; port: number }, orders: Orders): Promise<void> {
  const client = new ClientTCP(options);
  await lastValueFrom(client.emit('order', {}));
  await until('the message has arrived', () => orders.outcome !== undefined);
  client.close();
}

beforeAll(async () => {
  port = await freePort();
  coordinator = CoordinatorProcess.spawn(folder, await freePort(), {
    ASSENT_PARTICIPANTS: `shop=http://${host}:${port},kiosk=registry:`,
    ASSENT_PARTICIPANT_KEYS: `shop=${KEY}`,
  });
  await coordinator.ready();
});
afterAll(async () => {
  await coordinator.stop();
  folder.remove();
});

describe.each([ExpressAdapter, FastifyAdapter])('a controller on %p that awaits its saga during a shutdown', (Adapter) => {
  async function orderAndClose(options: Partial<ClientOptions>, httpPort: number): Promise<string> {
    const app = (await shop(options)).createNestApplication(new Adapter());
    await app.listen(httpPort, host);
    const response = request(`${await app.getUrl()}/orders`, { method: 'POST', reset: true });
    await begun.opened;
    await app.close();
    return (await response).body.text();
  }

  it('commits on a shared port', async () => {
    expect(await orderAndClose({}, port)).toBe('committed');
  });

  it('commits with listen', async () => {
    expect(await orderAndClose({ listen: { port, host } }, 0)).toBe('committed');
  });

  it('commits if the instance has announced itself', async () => {
    const { kiosk: keys } = JSON.parse(readFileSync(join(folder.path, 'keys.json'), 'utf8'));
    const announce = { endpoints: [`http://${host}:${port}`] };
    expect(await orderAndClose({ name: 'kiosk', keys, announce }, port)).toBe('committed');
  });
});

it('a message handler of a microservice that awaits its saga during a shutdown commits', async () => {
  const options = { host, port: await freePort() };
  const app = (await shop({ listen: { port, host } })).createNestMicroservice({ transport: Transport.TCP, options });
  await app.listen();
  await sendOrderMessage(options, app.get(Orders));
  await begun.opened;
  await app.close();
  expect(await app.get(Orders).outcome).toBe('committed');
});

it.each<[string, (type: Type<object>) => Provider]>([
  ['a class', (Buy) => Buy],
  ['a value', (Buy) => ({ provide: 'buy', useValue: new Buy() })],
  ['a slow factory', (Buy) => ({ provide: 'buy', useFactory: () => nextTurn(new Buy()) })],
])('a message that arrives before the hooks have run starts a saga that is provided as %s', async (_, providerOf) => {
  const options = { host, port: await freePort() };
  const app = (await shop({}, providerOf)).createNestApplication();
  app.connectMicroservice({ transport: Transport.TCP, options });
  await app.startAllMicroservices();
  await sendOrderMessage(options, app.get(Orders));
  await app.listen(port, host);
  const status = await app.get(Orders).outcome?.catch(String);
  await app.close();
  expect(status).toBe('committed');
});
