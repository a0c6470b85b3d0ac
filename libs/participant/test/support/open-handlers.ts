/** A Nest service on a test coordinator, whose handlers record an effect and then run whatever the test has set. */
import { AssentClient } from '@assent/client';
import { refuses, TestCoordinator } from '@assent/testing';
import { Inject, type LoggerService } from '@nestjs/common';
import { Test } from '@nestjs/testing';
import { TypeOrmModule } from '@nestjs/typeorm';
import { DataSource, type DataSourceOptions } from 'typeorm';
import {
  Action,
  type BranchContext,
  Cancel,
  Compensate,
  Confirm,
  ParticipantModule,
  type ParticipantSetup,
  Prepare,
  SagaStep,
  TccBranch,
  Try,
  XaBranch,
} from '../../src/index.js';
import { usualLevelOf } from './data-sources.js';
import { writeEffect } from './plain-pools.js';
import { readersOf } from './running-service.js';

export type Handlers = Partial<Record<string, (branch: BranchContext) => unknown>>;

const HANDLERS = Symbol('Handlers');

class Branch {
  @Inject(HANDLERS) private readonly handlers!: Handlers;

  protected async handle(branch: BranchContext): Promise<unknown> {
    await writeEffect(branch.manager, branch);
    return this.handlers[branch.op]?.(branch);
  }
}

@TccBranch('shop.hold')
class Hold extends Branch {
  @Try()
  @Confirm()
  @Cancel()
  run(_payload: object, branch: BranchContext) {
    return this.handle(branch);
  }
}

@SagaStep('shop.take')
class Take extends Branch {
  @Action()
  @Compensate()
  run(_payload: object, branch: BranchContext) {
    return this.handle(branch);
  }
}

@XaBranch('shop.credit')
class Credit extends Branch {
  @Prepare()
  run(_payload: object, branch: BranchContext) {
    return this.handle(branch);
  }
}

export type Shop = Awaited<ReturnType<typeof startShop>>;

export async function startShop(database: DataSourceOptions, options: Partial<ParticipantSetup>, handlers: Handlers) {
  const coordinator = new TestCoordinator({ 'bank.refuse': refuses('NO') }, { handlerTimeoutMs: 60_000 });
  const warnings: string[] = [];
  const logger: LoggerService = { log: () => undefined, error: () => undefined, warn: (line) => void warnings.push(JSON.stringify(line)) };
  const participant = ParticipantModule.forRoot({ name: 'shop', coordinator, isolationLevel: usualLevelOf(database), ...options });
  const imports = [TypeOrmModule.forRoot(database), participant];
  const providers = [{ provide: HANDLERS, useValue: handlers }, Hold, Take, ...(handlers.prepare === undefined ? [] : [Credit])];
  const app = await Test.createTestingModule({ imports, providers }).setLogger(logger).compile();
  await app.init();
  warnings.length = 0;
  const assent = app.get(AssentClient);
  const dataSource = app.get(DataSource);
  const starts = {
    try: () => assent.tcc('order').branch('shop.hold', {}),
    confirm: () => starts.try(),
    cancel: () => starts.try().branch('bank.refuse', {}, { after: ['shop.hold'] }),
    action: () => assent.saga('order').step('shop.take', {}),
    compensate: () => starts.action().step('bank.refuse', {}),
    prepare: () => assent.xa('order').branch('shop.credit', {}),
  };
  /** Runs a transaction that reaches this operation. */
  const reach = async (op: keyof typeof starts) => {
    const ended = await starts[op]().run({ wait: 'final', timeoutMs: 60_000 });
    return { ...ended, effects: await readersOf(dataSource).effects(ended.gid) };
  };
  return { coordinator, assent, dataSource, logger, warnings, reach, close: () => app.close() };
}
