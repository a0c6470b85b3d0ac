/**
 * A service of the order with a bare client of dtm, and with the deduplication table and statements of dtm's Go client. That client would
 * call each try over HTTP. This one runs its own try directly, which is the cheapest way to use dtm.
 */
import {
  Body,
  ConflictException,
  Controller,
  HttpCode,
  HttpException,
  Inject,
  Injectable,
  type ModuleMetadata,
  Post,
  Query,
} from '@nestjs/common';
import { DataSource, type EntityManager } from 'typeorm';
import { Pool } from 'undici';
import { runBranches } from '../cart/forms.js';
import { post } from '../load/index.js';
import { type Op, Order, operations, type Role } from './business.js';
import { reserveAtOthers, type Setup } from './setup.js';

const SETUP = Symbol('setup');
const MAX_ATTEMPTS = 10;

const CREATE_BARRIER = `CREATE TABLE IF NOT EXISTS barrier (
  id BIGINT PRIMARY KEY AUTO_INCREMENT, trans_type VARCHAR(45), gid VARCHAR(128), branch_id VARCHAR(128), op VARCHAR(45),
  barrier_id VARCHAR(45), reason VARCHAR(45), create_time DATETIME DEFAULT NOW(), update_time DATETIME DEFAULT NOW(),
  KEY (create_time), KEY (update_time), UNIQUE KEY (gid, branch_id, op, barrier_id))`;
const INSERT_BARRIER = "INSERT IGNORE INTO barrier (trans_type, gid, branch_id, op, barrier_id, reason) VALUES (?, ?, ?, ?, '01', ?)";

const undoneBy: Partial<Record<Op, Op>> = { cancel: 'try', compensate: 'action' };

/** The query of a call from dtm. */
type Call = Readonly<Record<'trans_type' | 'gid' | 'branch_id', string> & { op: Op }>;

async function insertBarrier(manager: EntityManager, call: Call, op: Op): Promise<boolean> {
  const values = [call.trans_type, call.gid, call.branch_id, op, call.op];
  const { affectedRows } = await manager.query<{ affectedRows: number }>(INSERT_BARRIER, values);
  return affectedRows === 1;
}

@Injectable()
class DtmClient {
  private readonly pool: Pool;

  constructor(@Inject(SETUP) { coordinatorUrl }: Setup) {
    this.pool = new Pool(coordinatorUrl, { keepAliveTimeout: 60_000 });
  }

  send(operation: string, body: object): Promise<void> {
    return post(this.pool, `/api/dtmsvr/${operation}`, JSON.stringify(body), (status, text) => {
      if (status !== 200) throw new HttpException(text, status);
    });
  }

  onApplicationShutdown(): Promise<void> {
    return this.pool.close();
  }
}

@Controller()
class Orders {
  constructor(
    @Inject(SETUP) private readonly setup: Setup,
    private readonly dataSource: DataSource,
    private readonly dtm: DtmClient,
  ) {}

  async onModuleInit(): Promise<void> {
    await this.dataSource.query(CREATE_BARRIER);
  }

  /** With `?wait=decided`, it responds before the confirms, as the README's checkout does. */
  @Post('tcc')
  async tcc(@Body() order: Order, @Query('wait') wait?: 'decided') {
    const transaction = { gid: order.id, trans_type: 'tcc' };
    await this.dtm.send('prepare', transaction);
    try {
      await this.reserve(order);
      await reserveAtOthers(this.setup, '/reservations', order, fetch);
    } catch (error) {
      // Assent's client does not wait for the cancellations either. dtm would if `prepare` had `wait_result`.
      await this.dtm.send('abort', transaction);
      throw error;
    }
    await this.dtm.send('submit', { ...transaction, wait_result: wait !== 'decided' });
  }

  @Post('reservations')
  reserve(@Body() order: Order) {
    const { role } = this.setup;
    return runBranches(role, order, (payload, id = role) => this.addBranch(order.id, id, payload));
  }

  private async addBranch(gid: string, id: string, order: Order): Promise<void> {
    const branch = { gid, trans_type: 'tcc', branch_id: id };
    const url = this.branchUrlOf(this.setup.role);
    await this.dtm.send('registerBranch', { ...branch, data: JSON.stringify(order), confirm: url, cancel: url });
    await this.branch({ ...branch, op: 'try' }, order);
  }

  @Post('branch')
  @HttpCode(200)
  async branch(@Query() call: Call, @Body() body: unknown) {
    const order = Order.parse(body);
    // The statements of the barrier sometimes deadlock, and dtm itself would repeat the call only after ten seconds.
    for (let attempt = 1; ; attempt += 1) {
      try {
        return await this.apply(call, order);
      } catch (error) {
        if ((error as { readonly code?: string }).code !== 'ER_LOCK_DEADLOCK' || attempt === MAX_ATTEMPTS) throw error;
      }
    }
  }

  private async apply(call: Call, order: Order): Promise<void> {
    await this.dataSource.transaction(async (manager) => {
      const undone = undoneBy[call.op];
      const hasNothingToUndo = undone !== undefined && (await insertBarrier(manager, call, undone));
      const isNew = await insertBarrier(manager, call, call.op);
      if (hasNothingToUndo || !isNew) return;
      const outcome = await operations[this.setup.role][call.op](manager, order);
      if (outcome === false) throw new ConflictException('The order is declined');
    });
  }

  private branchUrlOf(role: Role): string {
    return `${this.setup.serviceUrls[role]}/branch`;
  }
}

export function moduleOf(setup: Setup): ModuleMetadata {
  return { controllers: [Orders], providers: [DtmClient, { provide: SETUP, useValue: setup }] };
}
