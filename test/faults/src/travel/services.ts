/** The services of examples/travel, set up for a separate coordinator and a payment provider in another process. */
import { databaseOptions } from '@assent/service';
import { Controller, type DynamicModule, Get, Module } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { FastifyAdapter } from '@nestjs/platform-fastify';
import { BusinessRejection, type InlineCall } from 'assent/client';
import { request } from 'undici';
import { agencyModule } from '../../../../examples/travel/src/agency.js';
import type { PaymentProvider } from '../../../../examples/travel/src/providers.js';
import { supplierModule } from '../../../../examples/travel/src/supplier.js';
import type { ProviderRequest } from './provider.js';
import { offers, SIGNING_KEY, type TravelSettings } from './settings.js';

@Controller()
class ReadyController {
  @Get('ready')
  ready(): void {
    // The application listens only once it has started.
  }
}

@Module({ controllers: [ReadyController] })
class ServiceModule {}

function providerAt(url: string): PaymentProvider {
  async function send(body: ProviderRequest, { signal }: InlineCall): Promise<{ id: string }> {
    const response = await request(url, { method: 'POST', body: JSON.stringify(body), signal });
    const result = (await response.body.json()) as { id: string };
    if (response.statusCode === 402) throw new BusinessRejection('CARD_DECLINED', 'The card was declined');
    if (response.statusCode !== 200) throw new Error(`The provider responded with ${response.statusCode}`);
    return result;
  }
  return {
    charge: (charge, call) => send({ charge, key: call.key }, call),
    refund: async (refund, call) => void (await send({ refund }, call)),
  };
}

function moduleOf(name: 'agency' | 'flight' | 'hotel', { urls, databases, natsUrl }: TravelSettings): DynamicModule {
  const participant = { keys: SIGNING_KEY, ...(natsUrl !== undefined && { nats: { servers: natsUrl }, http: 'off' as const }) };
  if (name === 'agency') {
    const mailer = { send: async () => undefined };
    return agencyModule({
      participant: { ...participant, coordinator: { urls: [urls.coordinator] } },
      payments: providerAt(urls.provider),
      mailer,
    });
  }
  const database = databaseOptions(databases[name], { entities: [], migrations: [] });
  return supplierModule({ participant: { name, ...participant }, database, offers: offers[name] });
}

export async function serve(name: 'agency' | 'flight' | 'hotel', port: number, settings: TravelSettings): Promise<void> {
  const module = { module: ServiceModule, imports: [moduleOf(name, settings)] };
  const app = await NestFactory.create(module, new FastifyAdapter(), { logger: ['error'] });
  await app.listen(port, '127.0.0.1');
}
