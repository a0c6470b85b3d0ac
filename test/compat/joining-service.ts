/** A service that starts orders, and joins those of its peer. It is bundled with the libraries of either build, and may import no file. */
import { Controller, Inject, Module, Param, Post } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { type ClientProxy, ClientsModule, MessagePattern, Transport } from '@nestjs/microservices';
import { AssentClient, assentFetch } from 'assent/client';
import { AssentModule } from 'assent/client/nest';
import { firstValueFrom } from 'rxjs';

export interface Ports {
  readonly http: number;
  readonly tcp: number;
}

const host = '127.0.0.1';
const { own, peer, options } = JSON.parse(process.argv[2]!) as { own: Ports; peer: Ports; options: { baseUrl: string } };

@Controller()
class Orders {
  constructor(
    @Inject(AssentClient) private readonly assent: AssentClient,
    @Inject('peer') private readonly client: ClientProxy,
  ) {}

  @Post('order/:gid/:transport/:end')
  async order(@Param() { gid, transport, end }: Readonly<Record<'gid' | 'transport' | 'end', string>>): Promise<string> {
    const work = async () => {
      await (transport === 'tcp' ? firstValueFrom(this.client.send('reserve', {})) : this.reserveOverHttp());
      await this.assent.try('stock.pack', {});
      if (end === 'throws') throw new Error('The checkout has failed');
    };
    const placing = this.assent.globalTransaction('order', work, { gid, commitsOnReturn: true });
    return placing.then(
      () => 'placed',
      () => 'failed',
    );
  }

  @Post('reserve')
  async reserve(): Promise<object> {
    await this.assent.try('stock.reserve', {});
    return {};
  }

  @MessagePattern('reserve')
  reserveByMessage(): Promise<object> {
    return this.reserve();
  }

  private async reserveOverHttp(): Promise<void> {
    const response = await assentFetch(`http://${host}:${peer.http}/reserve`, { method: 'POST' });
    if (!response.ok) throw new Error(await response.text());
  }
}

const clients = ClientsModule.register([{ name: 'peer', transport: Transport.TCP, options: { host, port: peer.tcp } }]);

@Module({ imports: [AssentModule.forRoot(options), clients], controllers: [Orders] })
class Shop {}

async function main(): Promise<void> {
  const app = await NestFactory.create(Shop, { logger: ['error'] });
  app.connectMicroservice({ transport: Transport.TCP, options: { host, port: own.tcp } });
  await app.startAllMicroservices();
  await app.listen(own.http, host);
  process.stdout.write('listening\n');
}

void main();
