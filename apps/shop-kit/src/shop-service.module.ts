/** The set-up that all services of the shop share: the logger, the database, the operator key, and the routes for health and metrics. */
import { createLogger, NestLogger, ServiceMetrics } from '@assent/observability';
import type { ServiceOptions } from '@assent/runtime/configuration';
import { Metrics, MetricsController } from '@assent/runtime/metrics';
import { type DynamicModule, type LoggerService, Module } from '@nestjs/common';
import { TypeOrmModule } from '@nestjs/typeorm';
import { OperatorKey, openDataSource } from 'assent/participant';
import { type DatabaseParts, preparedDatabase } from './database.js';
import { HealthController } from './monitoring.js';
import { preparePool, SERVICE_CONNECTIONS } from './pools.js';
import { parseFaults, type ServeOptions } from './serve.js';

@Module({
  controllers: [HealthController, MetricsController],
  providers: [{ provide: Metrics, useExisting: ServiceMetrics }],
})
class ShopServiceModule {}

/** The module that imports this one injects `ServiceMetrics` to add its own metrics. */
export function shopService(name: string, { databaseUrl, operatorKey, mode }: ServiceOptions, tables: DatabaseParts): DynamicModule {
  return {
    module: ShopServiceModule,
    imports: [
      TypeOrmModule.forRootAsync({
        useFactory: () => preparedDatabase(databaseUrl, { poolSize: SERVICE_CONNECTIONS, ...tables }),
        dataSourceFactory: (database) => openDataSource(database).then(preparePool),
      }),
    ],
    providers: [
      { provide: OperatorKey, useValue: new OperatorKey(operatorKey, mode) },
      { provide: ServiceMetrics, useFactory: () => new ServiceMetrics(name) },
    ],
    exports: [OperatorKey, ServiceMetrics],
  };
}

interface ProcessVariables {
  readonly ASSENT_SHUTDOWN_DELAY_MS: number;
  readonly ASSENT_DEMO_FAULTS?: string | undefined;
}

/** Returns the options of `serve` that every service sets in the same way, and logs the warnings about its environment. */
export function setUpProcess(name: string, env: ProcessVariables, warnings: readonly string[]): Omit<ServeOptions, 'host' | 'port'> {
  const logger: LoggerService = new NestLogger(createLogger({ level: 'warn', name }));
  for (const warning of warnings) logger.warn(warning);
  const faults = env.ASSENT_DEMO_FAULTS === undefined ? null : parseFaults(env.ASSENT_DEMO_FAULTS);
  return { logger, faults, shutdownDelayMs: env.ASSENT_SHUTDOWN_DELAY_MS };
}
