/** The client-independent part of `OutcomesModule`, which finds the event handlers, and starts and stops them with the application. */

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
  checkOutcomesOptions,
  consumerRoutes,
  DeadLetterService,
  deadLetterRoutes,
  Inbox,
  OutcomeMetrics,
  type OutcomesOptions,
} from '../../features/outcomes/index.js';
import type { ParticipantSetup } from '../../service/options.js';
import { OutcomeLags, OutcomesService } from '../../service/outcomes-service.js';
import type { Storage } from '../../service/ports.js';
import { findConsumers } from './on-event.js';
import { controllerOf, guardProviders } from './operators.js';
import { PARTICIPANT_OPTIONS } from './participant-module.js';
import { type AsyncOptions, checkedOptions } from './providers.js';
import { ShutdownOrder, ShutdownOrderModule } from './shutdown-order.js';

/** The injection token of the checked options. */
const OUTCOMES_OPTIONS = Symbol('OutcomesOptions');
const STORAGE = Symbol('OutcomesStorage');

const DeadLetterController = controllerOf('DeadLetterController', DeadLetterService, deadLetterRoutes);
const ConsumersController = controllerOf('ConsumersController', OutcomesService, consumerRoutes);

export function outcomesModule(
  module: Type,
  options: AsyncOptions<OutcomesOptions>,
  storage: Omit<FactoryProvider<Storage>, 'provide'>,
): DynamicModule {
  return {
    module,
    global: true,
    imports: [DiscoveryModule, ShutdownOrderModule, ...(options.imports ?? [])],
    controllers: [DeadLetterController, ConsumersController],
    providers: [
      checkedOptions(OUTCOMES_OPTIONS, options, checkOutcomesOptions),
      ...guardProviders(OUTCOMES_OPTIONS),
      { ...storage, provide: STORAGE },
      {
        provide: OutcomesService,
        inject: [OUTCOMES_OPTIONS, STORAGE, { token: PARTICIPANT_OPTIONS, optional: true }],
        useFactory: openService,
      },
      { provide: DeadLetterService, inject: [OutcomesService], useFactory: ({ deadLetters }: OutcomesService) => deadLetters },
      { provide: Inbox, inject: [OutcomesService], useFactory: ({ receiver }: OutcomesService): Inbox => receiver },
      { provide: OutcomeLags, inject: [OutcomesService], useFactory: (service: OutcomesService) => new OutcomeLags(service) },
      { provide: OutcomeMetrics, inject: [OutcomesService], useFactory: ({ metrics }: OutcomesService) => withPromClient(metrics) },
    ],
    exports: [DeadLetterService, Inbox, OutcomeLags, OutcomeMetrics],
  };
}

function openService(options: OutcomesOptions, storage: Storage, participant: ParticipantSetup | undefined): OutcomesService {
  const strict = options.strict ?? participant?.strict;
  return new OutcomesService({ ...options, strict }, { owner: 'OutcomesModule', storage, logger: new Logger('Outcomes') });
}

export class OutcomesLifecycle implements OnApplicationBootstrap, OnModuleDestroy {
  private stopping: Promise<void> | null = null;

  constructor(
    @Inject(OutcomesService) private readonly service: OutcomesService,
    @Inject(DiscoveryService) private readonly discovery: DiscoveryService,
    @Inject(ShutdownOrder) order: ShutdownOrder,
  ) {
    order.beforeDestroyHooks.push(() => this.onModuleDestroy());
  }

  /** Runs after every module has been initialized, because event handlers may depend on any part of the application. */
  async onApplicationBootstrap(): Promise<void> {
    await this.service.start(findConsumers(this.discovery));
  }

  onModuleDestroy(): Promise<void> {
    this.stopping ??= this.service.stop();
    return this.stopping;
  }
}
