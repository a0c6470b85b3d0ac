/** The client-independent part of `OutcomesModule`, which finds the event handlers, and starts and stops them with the application. */

import { resolveOptions } from '@assent/context';
import {
  type DynamicModule,
  type FactoryProvider,
  Inject,
  Logger,
  type OnApplicationBootstrap,
  type OnModuleDestroy,
  type Type,
} from '@nestjs/common';
import { DiscoveryModule, DiscoveryService } from '@nestjs/core';
import { withPromClient } from '../../core/metrics.js';
import {
  consumerRoutes,
  DeadLetterService,
  deadLetterRoutes,
  Inbox,
  OutcomeMetrics,
  type OutcomesOptions,
  type OutcomesSettings,
  outcomesOptions,
} from '../../features/consumers/index.js';
import { OutcomeLags, OutcomesService } from '../../service/outcomes-service.js';
import type { Storage } from '../../service/ports.js';
import { findConsumers } from './on-event.js';
import { controllerOf, endpointOf, guardProviders } from './operators.js';
import { PARTICIPANT_OPTIONS } from './participant-module.js';
import { type ModuleOptions, moduleSettings } from './providers.js';
import { ShutdownOrder, ShutdownOrderModule } from './shutdown-order.js';
import { StartWarnings } from './start-warnings.js';

/** The injection token of the settings. */
export const OUTCOMES_OPTIONS = Symbol('OutcomesOptions');
const STORAGE = Symbol('OutcomesStorage');

/** A provider that `OutcomesModule.forRootAsync` takes as `useClass` or `useExisting`. */
export interface OutcomesOptionsFactory {
  createOutcomesOptions(): OutcomesOptions | Promise<OutcomesOptions>;
}

export function outcomesModule(
  module: Type,
  options: ModuleOptions<OutcomesOptions, OutcomesOptionsFactory>,
  storage: Omit<FactoryProvider<Storage>, 'provide'>,
): DynamicModule {
  return {
    module,
    global: true,
    imports: [DiscoveryModule, ShutdownOrderModule, ...(options.imports ?? [])],
    controllers: [
      controllerOf('DeadLetterController', DeadLetterService, deadLetterRoutes),
      controllerOf('ConsumersController', OutcomesService, consumerRoutes),
    ],
    providers: [
      ...moduleSettings(options, {
        owner: 'OutcomesModule',
        provide: OUTCOMES_OPTIONS,
        method: 'createOutcomesOptions',
        table: outcomesOptions,
        parent: PARTICIPANT_OPTIONS,
        resolve: (owner, given, participant) => resolveOptions(owner, outcomesOptions, given, participant),
      }),
      ...guardProviders(OUTCOMES_OPTIONS),
      endpointOf(DeadLetterService, deadLetterRoutes),
      endpointOf(OutcomesService, consumerRoutes),
      { ...storage, provide: STORAGE },
      { provide: OutcomesService, inject: [OUTCOMES_OPTIONS, STORAGE], useFactory: openService },
      { provide: DeadLetterService, inject: [OutcomesService], useFactory: ({ deadLetters }: OutcomesService) => deadLetters },
      { provide: Inbox, inject: [OutcomesService], useFactory: ({ receiver }: OutcomesService): Inbox => receiver },
      { provide: OutcomeLags, inject: [OutcomesService], useFactory: (service: OutcomesService) => new OutcomeLags(service) },
      { provide: OutcomeMetrics, inject: [OutcomesService], useFactory: ({ metrics }: OutcomesService) => withPromClient(metrics) },
    ],
    exports: [DeadLetterService, Inbox, OutcomeLags, OutcomeMetrics],
  };
}

function openService(settings: OutcomesSettings, storage: Storage): OutcomesService {
  return new OutcomesService(settings, { owner: 'OutcomesModule', storage, logger: new Logger('Outcomes') });
}

export class OutcomesLifecycle implements OnApplicationBootstrap, OnModuleDestroy {
  private stopping: Promise<void> | null = null;
  private isStarted = false;

  constructor(
    @Inject(OutcomesService) private readonly service: OutcomesService,
    @Inject(DiscoveryService) private readonly discovery: DiscoveryService,
    @Inject(ShutdownOrder) order: ShutdownOrder,
    @Inject(StartWarnings) warnings: StartWarnings,
    @Inject(OUTCOMES_OPTIONS) settings: OutcomesSettings,
  ) {
    warnings.expectStart(settings.name);
    order.beforeDestroyHooks.push(() => this.onModuleDestroy());
  }

  /** Runs after every module has been initialized, because event handlers may depend on any part of the application. */
  async onApplicationBootstrap(): Promise<void> {
    // `init()` of a microservice runs the hooks twice.
    if (this.isStarted) return;
    await this.service.start(findConsumers(this.discovery));
    this.isStarted = true;
  }

  onModuleDestroy(): Promise<void> {
    this.isStarted = false;
    this.stopping ??= this.service.stop();
    return this.stopping;
  }
}
