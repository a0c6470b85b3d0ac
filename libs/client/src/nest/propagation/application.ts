/** Turns propagation on for one application: its handlers join their callers' transactions, and its clients pass transactions on. */
import { checkPropagation, type PropagationOptions, type ServiceSettings } from '@assent/context';
import { OptionError } from '@assent/protocol';
import { isClientProxy } from '@assent/runtime/nest-internals';
import {
  type FactoryProvider,
  type InjectionToken,
  Logger,
  type OnApplicationBootstrap,
  type OnApplicationShutdown,
  type OnModuleInit,
} from '@nestjs/common';
import { ApplicationConfig, ModulesContainer } from '@nestjs/core';
import { AssentClient } from '../../assent-client.js';
import { type Application, applicationsByClient } from '../../units/index.js';
import { ErrorStatusInterceptor } from '../error-status.js';
import { carryThroughAxios } from './axios.js';
import { axiosOfService, isAxios } from './axios-types.js';
import { carryThroughProxy } from './client-proxy.js';
import { joinInControllers } from './controllers.js';
import { warnOfCustomServers } from './custom-servers.js';
import { prepareProxies } from './find-proxies.js';

/**
 * Lets a `ClientProxy` or an axios instance carry global transactions, and returns it. An axios instance carries them only to `hosts`.
 * With the option `propagation`, the module does this for the singleton `HttpService` and `ClientProxy` providers, and for a
 * `ClientProxy` in a property of a singleton provider or controller.
 *
 * @example
 * ```ts
 * const payments = propagate(axios, { hosts: ['http://payment:3001'] });
 * ```
 */
export function propagate<Client extends object>(client: Client, options: PropagationOptions = {}): Client {
  checkPropagation(options, 'propagate');
  const axios = axiosOfService(client) ?? client;
  if (isClientProxy(client)) carryThroughProxy(client);
  else if (isAxios(axios) && options.hosts !== undefined) carryThroughAxios(axios, { hosts: options.hosts });
  else throw new OptionError("propagate takes a ClientProxy, or an axios instance and { hosts: ['http://payment:3001'] }.");
  return client;
}

class PropagatingApplication implements Application, OnModuleInit, OnApplicationBootstrap, OnApplicationShutdown {
  private readonly removals: (() => void)[] = [];
  private isPrepared = false;
  private hasWarned = false;

  constructor(
    private readonly modules: ModulesContainer,
    private readonly options: PropagationOptions,
  ) {}

  prepareClients(): void {
    if (!this.isPrepared) this.onModuleInit();
  }

  onModuleInit(): void {
    this.isPrepared = true;
    const listing = { application: this, hosts: this.options.hosts ?? [], onUnlisted: (origin: string) => this.warnOfHosts(origin) };
    const providers = [...this.modules.values()].flatMap((module) => [...module.providers.values()]);
    for (const { instance } of providers) {
      const axios = axiosOfService(instance);
      if (axios !== undefined) this.removals.push(carryThroughAxios(axios, listing));
    }
    prepareProxies(this.modules);
  }

  /** The application's own `onModuleInit` hooks may have created further clients. */
  onApplicationBootstrap(): void {
    prepareProxies(this.modules);
  }

  onApplicationShutdown(): void {
    for (const remove of this.removals.splice(0)) remove();
  }

  private warnOfHosts(origin: string): void {
    if (this.options.hosts !== undefined || this.hasWarned) return;
    this.hasWarned = true;
    new Logger('Assent').warn(
      `HttpService has sent a request to ${origin} without the current global transaction. List the services that must join in the ` +
        'option propagation: { hosts }, or set hosts: [] if there are none.',
    );
  }
}

const PROPAGATION = Symbol.for('assent.propagation');

/** A hybrid application binds its handlers before any lifecycle hook, so they are prepared while the providers are created. */
async function setUp(
  { propagation }: ServiceSettings,
  client: object,
  config?: ApplicationConfig,
  modules?: ModulesContainer,
): Promise<object> {
  if (!propagation) return {};
  if (modules === undefined)
    throw new OptionError('The option propagation needs the same copy of Nest as the application. Install Assent instead of linking it.');
  const application = new PropagatingApplication(modules, propagation);
  // A test may have replaced the client with any value.
  applicationsByClient.set(Object(client) as object, application);
  // In early versions of Nest 10, an application context has no configuration. It serves no controllers either.
  if (config !== undefined) await joinInControllers(config, modules, application);
  warnOfCustomServers(modules);
  return application;
}

/** The provider of `AssentModule`. `options` is the token of its checked options. */
export function propagationProvider(options: InjectionToken): FactoryProvider {
  const inject = [options, AssentClient, { token: ApplicationConfig, optional: true }, { token: ModulesContainer, optional: true }];
  return { provide: PROPAGATION, inject, useFactory: setUp };
}

/** The provider of `ParticipantModule`, which does nothing in an application that has `AssentModule`. */
export function fallbackPropagationProvider(options: InjectionToken): FactoryProvider {
  const useFactory: typeof setUp = async (given, client, config, modules) => {
    const hasAssentModule = [...(modules?.values() ?? [])].some((module) => module.hasProvider(PROPAGATION));
    if (hasAssentModule || !given.propagation) return {};
    config?.addGlobalInterceptor(new ErrorStatusInterceptor({ propagation: given.propagation }));
    return setUp(given, client, config, modules);
  };
  return { ...propagationProvider(options), provide: Symbol('FallbackPropagation'), useFactory };
}
