/** A participant with declared movements: a tea shop with stock (whole numbers), accounts (DECIMAL) and rooms (a key of two columns). */

import type { Provider } from '@nestjs/common';
import {
  Column,
  DataSource,
  type DataSourceOptions,
  DeleteDateColumn,
  Entity,
  type EntityManager,
  PrimaryColumn,
  UpdateDateColumn,
  VersionColumn,
} from 'typeorm';
import { z } from 'zod';
import { until } from '../../../../test/support/until.js';
import { Groups } from '../../src/features/movements/groups.js';
import { PATIENCE_MS } from '../../src/features/movements/recorder-trials.js';
import {
  Action,
  type BranchContext,
  BusinessRejection,
  Compensate,
  type Movement,
  Movements,
  move,
  OnMovement,
  type ParticipantOptions,
  type Place,
  placesOf,
  SagaStep,
  TccBranch,
} from '../../src/index.js';
import type { OpenDatabase, OpenedDatabase } from './data-sources.js';
import { Latch } from './latch.js';
import { type Answered, newGid, type RunningService, runService } from './running-service.js';

@Entity('tea_stock')
export class StockItem {
  @PrimaryColumn({ length: 20 }) sku: string;
  @Column() available: number;
  @Column({ default: 0 }) reserved: number;
  /** Empty until the first sale. */
  @Column({ type: 'int', nullable: true }) sold: number | null;
  @VersionColumn() version: number;
  @UpdateDateColumn() changedAt: Date;
  @DeleteDateColumn() deletedAt: Date | null;
}
export const { available, reserved, sold } = placesOf(StockItem, { refuse: 'OUT_OF_STOCK' });

@Entity('tea_account')
export class TeaAccount {
  @PrimaryColumn({ length: 20 }) name: string;
  @Column({ type: 'decimal', precision: 20, scale: 2 }) balance: string;
  @Column({ type: 'decimal', precision: 20, scale: 2, default: 0 }) frozen: string;
  @Column({ default: 0 }) points: number;
}
export const { balance, frozen, points } = placesOf(TeaAccount, {
  mayBeNegative: ['points'],
  refuse: ({ key, has, needed }) =>
    has === null
      ? new BusinessRejection('UNKNOWN_ACCOUNT', `account ${key} does not exist`)
      : new BusinessRejection('INSUFFICIENT_FUNDS', `balance ${has}, requested ${needed}`),
});

@Entity('tea_room_night')
export class RoomNight {
  @PrimaryColumn({ type: 'int' }) room: number;
  @PrimaryColumn('date') night: string;
  @Column() free: number;
  @Column({ default: 0 }) booked: number;
}
/** Every movement of the stock, if a test keeps them by `journal`. */
@Entity('tea_movement')
export class StockMovement {
  @PrimaryColumn({ length: 64 }) gid: string;
  @PrimaryColumn({ length: 16 }) op: string;
  @PrimaryColumn({ length: 20 }) sku: string;
  @Column({ default: 0 }) available: number;
  @Column({ default: 0 }) reserved: number;
  @Column({ default: 0 }) sold: number;
}

const nights = placesOf(RoomNight, { refuse: 'FULL' });

const Amount = z.union([z.number(), z.string()]);
export const OrderLines = z.object({ lines: z.array(z.object({ sku: z.string(), quantity: Amount })) });
export type OrderLines = z.output<typeof OrderLines>;
const Payment = z.object({ account: z.string(), to: z.string().default('merchant'), amount: Amount, points: Amount.default(0) });
const Stay = z.object({ room: z.number(), nights: z.array(z.string()) });

type PlaceOfSku = (sku: string) => Place;
export const units = (from: PlaceOfSku, to: PlaceOfSku) => (order: OrderLines) =>
  order.lines.map(({ sku, quantity }) => move(quantity, from(sku), to(sku)));

@TccBranch('shop.reserve', { payload: OrderLines, try: units(available, reserved), confirm: units(reserved, sold) })
class ReserveTea {}

@SagaStep('shop.deduct', { payload: OrderLines, action: units(available, sold) })
class DeductTea {}

@SagaStep('shop.ship', { payload: OrderLines, action: units(reserved, sold), pivot: true })
class ShipTea {}

@SagaStep('shop.sample', { payload: OrderLines, action: units(available, sold), compensate: 'none' })
class GiveSample {}

@TccBranch('shop.pay', {
  payload: Payment,
  try: ({ account, to, amount }) => [move(amount, balance(account), frozen(account)), move(0, null, balance(to))],
  confirm: ({ account, to, amount, points: given }) => [
    move(amount, frozen(account), balance(to)),
    move(given, points(to), points(account)),
  ],
})
class Pay {}

@TccBranch('shop.stay', {
  payload: Stay,
  try: ({ room, nights: all }) => all.map((night) => move(1, nights.free({ room, night }), nights.booked({ room, night }))),
})
class BookStay {}

/** An ordinary handler that moves units beside other writes. */
@SagaStep('shop.hold', { payload: OrderLines })
class HoldTea {
  constructor(private readonly movements: Movements) {}

  @Action()
  async hold(order: OrderLines, branch: BranchContext) {
    await branch.manager.query('INSERT INTO effect (gid, branch, op) VALUES (?, ?, ?)', [branch.gid, branch.branch, branch.op]);
    await this.movements.make(branch, units(available, reserved)(order));
  }

  @Compensate()
  release(order: OrderLines, branch: BranchContext) {
    return this.movements.make(branch, units(reserved, available)(order));
  }
}

/** Keeps what it was told. A test can let it wait or fail. */
export class StockLog {
  readonly seen: Movement<StockItem, OrderLines>[][] = [];
  before: (movements: readonly Movement<StockItem, OrderLines>[], manager: EntityManager) => Promise<void> = async () => undefined;

  @OnMovement(StockItem)
  async record(movements: readonly Movement<StockItem, OrderLines>[], manager: EntityManager): Promise<void> {
    await this.before(movements, manager);
    this.seen.push([...movements]);
  }
}

/** A recorder for `StockLog.before`. */
export async function journal(movements: readonly Movement<StockItem, OrderLines>[], manager: EntityManager): Promise<void> {
  await manager.insert(
    StockMovement,
    movements.flatMap(({ gid, op, changes }) => changes.map((change) => ({ gid, op, ...change }))),
  );
}

export const teaShop: Provider[] = [ReserveTea, DeductTea, ShipTea, GiveSample, Pay, BookStay, HoldTea, StockLog];
export const teaEntities = [StockItem, TeaAccount, RoomNight, StockMovement];

export interface TeaShop extends RunningService {
  readonly log: StockLog;
  readonly movements: Movements;
  /** The numbers in a row of the stock: available, reserved, sold. */
  stock(sku: string): Promise<number[]>;
  order(
    op: string,
    gid: string,
    ...lines: readonly (readonly [sku: string, quantity: number | string])[]
  ): ReturnType<RunningService['call']>;
}

export async function runTeaShop(open: OpenDatabase, options: Partial<ParticipantOptions> = {}): Promise<TeaShop> {
  return runInstance(await open({ entities: teaEntities, synchronize: true }), options);
}

/** A further instance of a shop, on the same database. Close it before the first one. `more`: for its data source. */
export function runSecondTeaShop(first: TeaShop, options: Partial<ParticipantOptions> = {}, more: object = {}): Promise<TeaShop> {
  const shared = { ...first.dataSource.options, synchronize: false, migrationsRun: false, ...more } as DataSourceOptions;
  return runInstance({ options: shared, drop: async () => undefined }, options);
}

async function runInstance(database: OpenedDatabase, options: Partial<ParticipantOptions>): Promise<TeaShop> {
  return asTeaShop(await runService(database, { name: 'shop', ...options }, teaShop));
}

export function asTeaShop(service: RunningService): TeaShop {
  return {
    ...service,
    log: service.app.get(StockLog),
    movements: service.app.get(Movements),
    stock: (sku) => stockOf(service.dataSource, sku),
    order(op, gid, ...lines) {
      const contract = { action: 'shop.deduct', compensate: 'shop.deduct', deliver: 'shop.deduct' }[op] ?? 'shop.reserve';
      return service.call({ gid, contract, op, payload: { lines: lines.map(([sku, quantity]) => ({ sku, quantity })) } });
    },
  };
}

/**
 * Keeps the groups of a suite from timing out. Call it before the hook that starts the shop. Otherwise, a stall of the machine starts
 * recorder trials, which split the groups of the next five seconds.
 */
export function withPatientGroups(): void {
  const { movements } = PATIENCE_MS;
  beforeAll(() => void Object.assign(PATIENCE_MS, { movements: 60_000 }));
  afterAll(() => void Object.assign(PATIENCE_MS, { movements }));
}

type Call = () => ReturnType<RunningService['call']>;

/**
 * Sends a call for the SKU `first`, and then these calls as one group. They are held back before the queue until all have arrived. Making
 * them queue behind a blocked group would fail on a slow machine, because that group times out.
 */
export async function inOneGroup(shop: TeaShop, calls: readonly (readonly [gid: string, op: string, call: Call])[]): Promise<Answered[]> {
  expect((await shop.order('action', newGid(), ['first', 1])).status).toBe(204);
  const goOn = new Latch();
  const { answer } = Groups.prototype;
  const held = jest.spyOn(Groups.prototype, 'answer').mockImplementation(async function (this: Groups, ...args) {
    await goOn.opened;
    return answer.apply(this, args);
  });
  const answers = calls.map(([, , call]) => call());
  try {
    await until('all calls have arrived', () => calls.every(([gid, op]) => shop.barrier.isRunning({ gid, branch: 'b' }, op)));
  } finally {
    held.mockRestore();
    goOn.open();
  }
  return Promise.all(answers);
}

/** Callers that take turns until `isOver`. Returns how often each status was answered. */
export async function callers(
  count: number,
  isOver: () => boolean,
  call: (caller: number) => Promise<{ status: number }>,
): Promise<Record<number, number>> {
  const statuses: Record<number, number> = {};
  const run = async (caller: number) => {
    while (!isOver()) {
      const { status } = await call(caller);
      statuses[status] = (statuses[status] ?? 0) + 1;
    }
  };
  await Promise.all(Array.from({ length: count }, (_, caller) => run(caller)));
  return statuses;
}

/** Another program keeps the rows locked that it has written by this statement, as long as `work` runs. */
export async function whileWritten({ dataSource }: TeaShop, statement: string, work: () => Promise<void>): Promise<void> {
  const other = await new DataSource({ ...dataSource.options, synchronize: false, migrationsRun: false }).initialize();
  const runner = other.createQueryRunner();
  try {
    await runner.startTransaction();
    await runner.query(statement);
    await work();
  } finally {
    // Otherwise a failed expectation would leave the lock.
    await runner.rollbackTransaction().catch(() => undefined);
    await runner.release();
    await other.destroy();
  }
}

async function stockOf(dataSource: DataSource, sku: string): Promise<number[]> {
  const item = await dataSource.manager.findOneOrFail(StockItem, { where: { sku }, withDeleted: true });
  return [item.available, item.reserved, item.sold ?? 0];
}
