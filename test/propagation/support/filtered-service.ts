/** A microservice whose handler always throws, with one exception filter in any of the places that Nest offers. */
import { AssentModule } from '@assent/client/nest';
import { type ArgumentsHost, Catch, Controller, Injectable, Module, Scope, UseFilters } from '@nestjs/common';
import { APP_FILTER, NestFactory } from '@nestjs/core';
import { ClientProxyFactory, MessagePattern, RpcException } from '@nestjs/microservices';
import { lastValueFrom, materialize, of, throwError, toArray } from 'rxjs';
import { freePort } from '../../support/ports.js';

const results = {
  error: () => throwError(() => 'declined'),
  asyncError: async () => throwError(() => 'declined'),
  asyncStream: async () => of(1, 2),
  asyncValue: async () => ({ paid: false }),
  asyncNothing: async () => undefined,
  value: () => ({ paid: false }),
  text: () => 'declined',
  list: () => [1, 2],
  nothing: () => undefined,
};

const resultFor = (host: ArgumentsHost): unknown => results[host.getArgByIndex<keyof typeof results>(0)]();

@Catch()
class Filter {
  catch(_error: unknown, host: ArgumentsHost): unknown {
    return resultFor(host);
  }
}

@Catch()
class PropertyFilter {
  readonly catch = (_error: unknown, host: ArgumentsHost) => resultFor(host);
}

@Injectable({ scope: Scope.REQUEST })
class ScopedFilter extends PropertyFilter {}

class DerivedFilter extends Filter {
  override catch(error: unknown, host: ArgumentsHost): unknown {
    return { isText: typeof super.catch(error, host) === 'string' };
  }
}

interface Setup {
  readonly onMethod?: Parameters<typeof UseFilters>;
  readonly onController?: Parameters<typeof UseFilters>;
  readonly provider?: object;
  readonly global?: Filter;
  readonly hybrid?: object;
}

function delegating(): Setup {
  const global = new Filter();
  return { global, onMethod: [{ catch: (error, host) => ({ isText: typeof global.catch(error, host) === 'string' }) }] };
}

export const places = {
  'a class on a method': () => ({ onMethod: [Filter], hybrid: {} }),
  'an instance on a controller': () => ({ onController: [new Filter()], hybrid: {} }),
  'a class whose catch is a property': () => ({ onController: [PropertyFilter], hybrid: {} }),
  'a request-scoped class': () => ({ onMethod: [ScopedFilter] }),
  'a class that calls its base class': () => ({ onMethod: [DerivedFilter], onController: [Filter] }),
  'an object that calls another filter': delegating,
  'a global instance': () => ({ global: new PropertyFilter() }),
  'an inherited global provider': () => ({ provider: { useClass: Filter }, hybrid: { inheritAppConfig: true } }),
  'a request-scoped global provider': () => ({ provider: { useClass: Filter, scope: Scope.REQUEST } }),
  'a request-scoped global factory': () => ({ provider: { useFactory: () => new Filter(), scope: Scope.REQUEST } }),
} satisfies Record<string, () => Setup>;

export const frozen = (): Setup => ({ global: Object.freeze(new PropertyFilter()) });
export const deferred = (): Setup => ({ global: new Filter(), hybrid: { deferInitialization: true } });

@Module({})
class Root {}

async function moduleOf({ onMethod = [], onController = [], provider }: Setup, propagation: object | false | null) {
  @Controller()
  @UseFilters(...onController)
  class Payments {
    @MessagePattern('charge')
    @UseFilters(...onMethod)
    async charge(): Promise<never> {
      throw new RpcException('unfiltered');
    }
  }
  const imports = propagation !== null ? [AssentModule.forRoot({ baseUrl: `http://127.0.0.1:${await freePort()}`, propagation })] : [];
  return { module: Root, imports, controllers: [Payments], providers: provider ? [{ provide: APP_FILTER, ...provider } as never] : [] };
}

/** Returns what a sender receives for each kind of result, and the warnings of the application. With `null`, that has no `AssentModule`. */
export async function repliesOf(setup: Setup, propagation: object | false | null) {
  const warnings: string[] = [];
  const logger = { log: jest.fn(), error: jest.fn(), warn: (text: string) => warnings.push(text) };
  const options = { options: { host: '127.0.0.1', port: await freePort() }, logger, abortOnError: false };
  const module = await moduleOf(setup, propagation);
  const app = setup.hybrid && (await NestFactory.create(module, options));
  const service = app?.connectMicroservice(options, setup.hybrid) ?? (await NestFactory.createMicroservice(module, options));
  if (setup.global) service.useGlobalFilters(setup.global);
  await service.listen();
  const client = ClientProxyFactory.create(options);
  const replies: Record<string, unknown> = {};
  for (const kind of Object.keys(results)) replies[kind] = await lastValueFrom(client.send('charge', kind).pipe(materialize(), toArray()));
  await client.close();
  await (app ?? service).close();
  return { replies, warnings };
}
