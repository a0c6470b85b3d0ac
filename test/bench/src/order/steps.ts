/**
 * The steps of the order for Restate, for DBOS and without a coordinator. A workflow engine can repeat a step, so each inserts a
 * deduplication row in its own transaction. The order service runs its own step directly, and the others through undici's `Pool`.
 */
import {
  Body,
  ConflictException,
  Controller,
  HttpException,
  Inject,
  Injectable,
  type ModuleMetadata,
  Param,
  Post,
  type Type,
} from '@nestjs/common';
import { DataSource } from 'typeorm';
import { Pool } from 'undici';
import { runBranches } from '../cart/forms.js';
import { post } from '../load/index.js';
import { type LongOrder, type Op, Order, operations, type Role, roles } from './business.js';
import { postOrder, type Setup } from './setup.js';

const SETUP = Symbol('setup');
const CREATE_DONE = 'CREATE TABLE IF NOT EXISTS done (id VARCHAR(64), op VARCHAR(16), PRIMARY KEY (id, op))';
const INSERT_DONE = 'INSERT IGNORE INTO done (id, op) VALUES (?, ?)';

/** Runs a step, and records its result if there is a workflow engine. */
type RunStep = (name: string, step: () => Promise<boolean>) => Promise<boolean>;

@Injectable()
export class Steps {
  private readonly pools: ReadonlyMap<Role, Pool>;

  constructor(
    @Inject(SETUP) readonly setup: Setup,
    private readonly dataSource: DataSource,
  ) {
    this.pools = new Map(roles.map((role) => [role, new Pool(setup.serviceUrls[role], { keepAliveTimeout: 60_000 })]));
  }

  async onModuleInit(): Promise<void> {
    await this.dataSource.query(CREATE_DONE);
  }

  /** Calls the services in turn. If one declines the order, it undoes the earlier steps and returns `false`. */
  async runAll(order: Order, run: RunStep, [forward, undo]: readonly [Op, Op] = ['action', 'compensate']): Promise<boolean> {
    const done: Role[] = [];
    for (const role of roles) {
      if (!(await run(role, () => this.call(role, forward, order)))) break;
      done.unshift(role);
    }
    if (done.length === roles.length) return true;
    for (const role of done) await run(`undo ${role}`, () => this.call(role, undo, order));
    return false;
  }

  async runLong({ steps, ...order }: LongOrder, run: RunStep): Promise<void> {
    for (let step = 0; step < steps; step += 1)
      await run(`s${step}`, () => this.call('inventory', 'action', { ...order, id: `${order.id}-${step}` }));
  }

  /** Returns `false` if the service declines the order. */
  async call(role: Role, op: Op, order: Order): Promise<boolean> {
    try {
      if (role === this.setup.role) await this.apply(op, order);
      // In every TCC order, the services ask each other for their tries with `fetch`.
      else if (op === 'try') await postOrder(`${this.setup.serviceUrls[role]}/steps/try`, order, fetch);
      else await post(this.pools.get(role)!, `/steps/${op}`, JSON.stringify(order), requireSuccess);
      return true;
    } catch (error) {
      if (error instanceof HttpException && error.getStatus() === 409) return false;
      throw error;
    }
  }

  apply(op: Op, body: unknown): Promise<void> {
    return runBranches(this.setup.role, Order.parse(body), (order) => this.applyOnce(op, order));
  }

  private async applyOnce(op: Op, order: Order): Promise<void> {
    await this.dataSource.transaction(async (manager) => {
      const { affectedRows } = await manager.query<{ affectedRows: number }>(INSERT_DONE, [order.id, op]);
      if (affectedRows === 0) return;
      const outcome = await operations[this.setup.role][op](manager, order);
      requirePlaced(outcome !== false);
    });
  }
}

@Controller('steps')
class StepsController {
  constructor(private readonly steps: Steps) {}

  @Post(':op')
  apply(@Param('op') op: Op, @Body() body: unknown) {
    return this.steps.apply(op, body);
  }
}

export function requireSuccess(status: number, text: string): void {
  if (status >= 300) throw new HttpException(text, status);
}

export function requirePlaced(isPlaced: boolean): void {
  if (!isPlaced) throw new ConflictException('The order is declined');
}

/** Only the order service has the controller `orders`. */
export function moduleWithSteps(setup: Setup, orders: Type): ModuleMetadata {
  return { controllers: [setup.role === 'order' ? orders : StepsController], providers: [Steps, { provide: SETUP, useValue: setup }] };
}
