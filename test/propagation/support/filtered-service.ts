/** A microservice whose messages always fail, with an exception filter and an interceptor in any of the places that Nest offers. */
import { AssentModule } from '@assent/client/nest';
import {
  type ArgumentsHost,
  type CallHandler,
  Catch,
  Controller,
  type ExecutionContext,
  Injectable,
  Module,
  Scope,
  UseFilters,
  UseGuards,
  UseInterceptors,
} from '@nestjs/common';
import { APP_FILTER, APP_INTERCEPTOR, NestFactory } from '@nestjs/core';
import { ClientProxyFactory, MessagePattern, Payload, RpcException } from '@nestjs/microservices';
import { concat, lastValueFrom, materialize, mergeMap, of, throwError, timer, toArray } from 'rxjs';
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

function fail(): never {
  throw new RpcException('unfiltered');
}

/** What the handler does for each source of an error. */
const handlers = {
  guard: () => 'paid',
  pipe: () => 'paid',
  exception: fail,
  promise: async () => fail(),
  observable: () => timer(0).pipe(mergeMap(fail)),
  promisedObservable: async () => throwError(fail),
  secondResponse: () => concat(of('first'), timer(0).pipe(mergeMap(fail))),
};

type Source = keyof typeof handlers;

interface Message {
  readonly source: Source;
  readonly result: keyof typeof results;
}

export const sources = Object.keys(handlers) as Source[];

const resultFor = (host: ArgumentsHost): unknown => results[host.getArgByIndex<Message>(0).result]();
const guard = { canActivate: (execution: ExecutionContext) => execution.getArgByIndex<Message>(0).source !== 'guard' };
const pipe = { transform: (message: Message) => (message.source === 'pipe' ? fail() : message) };

class Interceptor {
  intercept(_execution: ExecutionContext, next: CallHandler) {
    return next.handle();
  }
}

/** A hybrid application has already bound its handlers when it gets a `late` global interceptor. */
export const interceptors = ['none', 'method', 'controller', 'provider', 'scopedProvider', 'global', 'late'] as const;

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
  readonly interceptor?: (typeof interceptors)[number];
  /** Defaults to `promise` alone. */
  readonly sources?: readonly Source[];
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

async function moduleOf({ onMethod = [], onController = [], provider, interceptor }: Setup, propagation: object | null) {
  @Controller()
  @UseInterceptors(...(interceptor === 'controller' ? [Interceptor] : []))
  @UseFilters(...onController)
  class Payments {
    @MessagePattern('charge')
    @UseFilters(...onMethod)
    @UseGuards(guard)
    @UseInterceptors(...(interceptor === 'method' ? [new Interceptor()] : []))
    charge(@Payload(pipe) { source }: Message): unknown {
      return handlers[source]();
    }
  }
  const imports = propagation !== null ? [AssentModule.forRoot({ baseUrl: `http://127.0.0.1:${await freePort()}`, propagation })] : [];
  const providers: object[] = provider ? [{ provide: APP_FILTER, ...provider }] : [];
  if (interceptor === 'provider') providers.push({ provide: APP_INTERCEPTOR, useClass: Interceptor });
  if (interceptor === 'scopedProvider') providers.push({ provide: APP_INTERCEPTOR, useClass: Interceptor, scope: Scope.REQUEST });
  return { module: Root, imports, controllers: [Payments], providers: providers as never[] };
}

/**
 * Returns what a sender receives for each kind of result, from all sources at once, and the warnings of the application. With `null`, that
 * has no `AssentModule`.
 */
export async function repliesOf(setup: Setup, propagation: object | null) {
  const warnings: string[] = [];
  const logger = { log: jest.fn(), error: jest.fn(), warn: (text: string) => warnings.push(text) };
  const options = { options: { host: '127.0.0.1', port: await freePort() }, logger, abortOnError: false };
  const module = await moduleOf(setup, propagation);
  const app = setup.hybrid && (await NestFactory.create(module, options));
  if (setup.interceptor === 'global') app?.useGlobalInterceptors(new Interceptor());
  const service = app?.connectMicroservice(options, setup.hybrid) ?? (await NestFactory.createMicroservice(module, options));
  if (setup.interceptor === (app ? 'late' : 'global')) (app ?? service).useGlobalInterceptors(new Interceptor());
  if (setup.global) service.useGlobalFilters(setup.global);
  await service.listen();
  const client = ClientProxyFactory.create(options);
  const replies: Record<string, unknown> = {};
  const send = async (result: string, source: Source) => {
    const name = setup.sources ? `${result} after ${source}` : result;
    replies[name] = await lastValueFrom(client.send('charge', { result, source }).pipe(materialize(), toArray()));
  };
  const chosen: readonly Source[] = setup.sources ?? ['promise'];
  await client.connect();
  await Promise.all(Object.keys(results).flatMap((result) => chosen.map((source) => send(result, source))));
  await client.close();
  await (app ?? service).close();
  // Nest 10 warns of its own slowness on a busy machine.
  return { replies, warnings: warnings.filter((text) => !text.includes('ms to serialize')) };
}

/** The one intended difference: where Nest would send an async filter's Observable itself as the success `{}`, its content is sent. */
export function withAsyncFiltersAwaited(replies: Record<string, unknown>): Record<string, unknown> {
  const awaited = { ...replies };
  for (const [name, notifications] of Object.entries(replies)) {
    if (!JSON.stringify(notifications).includes('"value":{}')) continue;
    const [result] = name.split(' ');
    const earlier = (notifications as unknown[]).slice(0, -2);
    awaited[name] = [...earlier, ...(replies[`${result} after guard`] as unknown[])];
  }
  return awaited;
}
