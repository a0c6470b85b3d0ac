/** Applies quantity transfers through the entity manager of any transaction, including one that the application has opened itself. */

import type { DiscoveryService } from '@nestjs/core';
import type { DataSource, EntityManager, QueryRunner } from 'typeorm';
import type { Statements } from '../../core/sql/index.js';
import type { MovementCause } from '../../databases/typeorm/contexts.js';
import { modelsIn } from '../../databases/typeorm/entities.js';
import type { LocalTransactions } from '../../databases/typeorm/local-transactions.js';
import { joinableOn } from '../../databases/typeorm/repositories/index.js';
import { isInTransaction, savepointsOf } from '../../databases/typeorm/runner-session.js';
import { statementsOn } from '../../databases/typeorm/tables.js';
import { type Move, Mover, type MovingCall, type Shortage } from '../../features/movements/index.js';
import { movementDeclarations } from '../nest/participant-module.js';

/**
 * Updates balances in the database, such as stock or money, by applying transfers that were created with `move`. Use it in a branch handler
 * or in any other local transaction. `ParticipantModule` provides it for injection.
 *
 * @example
 * ```ts
 * await movements.make(branch, move(2, available('tea'), reserved('tea')));
 * ```
 */
export class Movements extends Mover<EntityManager, 'manager'> {
  constructor(
    private readonly dataSource: DataSource,
    discovery: DiscoveryService,
    transactions: LocalTransactions,
  ) {
    super(
      transactions,
      movementDeclarations(discovery, () => modelsIn(dataSource)),
    );
  }

  override async make(cause: MovementCause, moves: Move | readonly Move[], refuse?: (shortage: Shortage) => Error): Promise<void> {
    if (cause.manager.queryRunner === undefined) throw new Error('moves need the entity manager of a local transaction');
    return super.make(cause, moves, refuse);
  }

  override changeTogether(on: EntityManager | Statements, calls: readonly MovingCall[], judged: 'judged' | 'not judged'): Promise<boolean> {
    return super.changeTogether(asStatements(on), calls, judged);
  }

  override judge(on: EntityManager | Statements, calls: readonly MovingCall[]): ReturnType<Mover['judge']> {
    return super.judge(asStatements(on), calls);
  }

  /** @internal */
  protected override async atomically(manager: EntityManager, work: (manager: EntityManager) => Promise<void>): Promise<void> {
    const runner = manager.queryRunner as QueryRunner;
    const apply = async () =>
      (await isInTransaction(runner)) ? super.atomically(manager, work, savepointsOf(runner)) : this.dataSource.transaction(work);
    return joinableOn(this.dataSource)?.inTurn(runner, apply) ?? apply();
  }
}

function asStatements(on: EntityManager | Statements): Statements {
  return 'changedRows' in on ? on : statementsOn(on);
}
