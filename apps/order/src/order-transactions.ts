/**
 * Builds the global transactions that change an order after it was placed. Steps that can be rejected come first, up to the pivot. The
 * order service's own step comes last, so that the new status becomes visible only when all other changes are complete.
 *
 * The order id is the business key (`key`), by which operators find the transactions. The gid of each message is also derived from it, so a
 * step that is repeated after a restore from a backup does not start a second message.
 */
import { PeriodicTask } from '@assent/runtime/tasks';
import { type BeforeApplicationShutdown, Injectable, Logger, type OnApplicationBootstrap } from '@nestjs/common';
import {
  AssentClient,
  AssentError,
  AssentRequestError,
  type MessageBuilder,
  type SagaBuilder,
  type TransactionResult,
} from 'assent/client';
import { LocalTransactions, Outbox } from 'assent/participant';
import type { EntityManager } from 'typeorm';
import type { InventoryContracts, OrderLines, Returned } from '../../inventory/src/contracts/index.js';
import type { PaymentContracts } from '../../payment/src/contracts/index.js';
import type { ShippingContracts } from '../../shipping/src/contracts/index.js';
import { OrderOptions } from './configuration.js';
import type { OpenOrder, OrderContracts, PayOrder, ReturnOrder } from './contracts/index.js';
import { byInventory, Order, pointsOf, type Refund, tagsOf, withoutPrices } from './orders/order.js';

type Message = MessageBuilder<ShopContracts>;
type Saga = SagaBuilder<ShopContracts>;
type Lines = OrderLines['lines'];

/** The id of a payment or return, and the gid of its transaction. */
interface RequestIds {
  readonly id: string;
  readonly gid: string;
}

type ReturnIds = RequestIds & Pick<ReturnOrder, 'kind'>;

/** A customer waits for a payment or a return, so it gives up after 30 seconds unless it has passed its pivot. */
const policy = 'standard';

@Injectable()
export class OrderTransactions {
  constructor(private readonly assent: AssentClient<ShopContracts>) {}

  /**
   * Builds the delayed message that expires the order at its payment deadline. `begunAt` is when the opening transaction started, which is
   * later than the order's creation if the coordinator was unavailable. The delay is computed from it rather than from the current time,
   * because a retried step must send an identical message.
   */
  expire({ order, account, payUntilMs, delayMs: longestMs }: OpenOrder, begunAt: Date): Message {
    const delayMs = Math.min(longestMs, Math.max(1, payUntilMs - begunAt.getTime()));
    return this.assent
      .message('expire', { gid: `${order}.expire`, key: order, tags: tagsOf({ id: order, account }), policy, delayMs })
      .deliver('order.expire', { order, payUntilMs });
  }

  /** Builds the message that releases the stock of an unpaid order. */
  release(order: Order): Message {
    const message = this.assent.message('release', { gid: `${order.id}.release`, key: order.id, tags: tagsOf(order), policy });
    for (const { inventory, lines } of byInventory(order)) message.deliver(`${inventory}.release`, { order: order.id, lines });
    return message;
  }

  /** Builds the message that tells the warehouse to pack a confirmed order. */
  ship({ id, account, lines }: Order): Message {
    return this.assent
      .message('ship', { gid: `${id}.ship`, key: id, tags: tagsOf({ id, account }), policy })
      .deliver('shipping.prepare', { order: id, lines: withoutPrices(lines) });
  }

  pay(order: Order, { id, gid }: RequestIds, account: PayOrder['account']): Saga {
    const payment = { order: order.id, payment: id, account };
    const saga: Saga = this.assent
      .saga('pay', { gid, key: order.id, tags: tagsOf({ id: order.id, account }), policy })
      .step('order.pay', payment);
    for (const { inventory, lines } of byInventory(order))
      saga.step(`${inventory}.sellHeld`, { order: order.id, payUntilMs: order.payUntilMs ?? 0, lines });
    return saga
      .step('payment.charge', { account, amount: order.amount, points: pointsOf(order.lines) }, { pivot: true })
      .step('order.confirm', payment);
  }

  /** Builds the saga for a return of goods that are still in the warehouse. */
  withdraw(order: Order, { id, gid, kind }: ReturnIds, lines: Lines, refund: Refund): Saga {
    const returned = { order: order.id, returnId: id, lines };
    const saga = this.assent
      .saga('return', { gid, key: order.id, tags: tagsOf(order), policy })
      .step('order.return', { ...returned, ...kindOf(kind) })
      .step('shipping.withdraw', returned, { pivot: true });
    return this.afterReturn(saga, order, { pivot: 'shipping.withdraw', goods: 'takeBack', returned, refund });
  }

  /** Builds the saga for a return of goods that the customer has received, which the merchant then inspects. */
  inspect(order: Order, { id, gid, kind }: ReturnIds, lines: Lines, refund: Refund): Saga {
    const returned = { order: order.id, returnId: id, lines };
    const saga = this.assent
      .saga('return', { gid, key: order.id, tags: tagsOf(order), policy })
      .step('order.return', { ...returned, ...kindOf(kind) }, { pivot: true });
    return this.afterReturn(saga, order, { pivot: 'order.return', goods: 'inspect', returned, refund });
  }

  /** Adds the steps after a return's pivot. `goods` selects what the inventories do with the units. */
  private afterReturn(
    saga: Saga,
    order: Order,
    { pivot, goods, returned, refund }: { pivot: string; goods: 'takeBack' | 'inspect'; returned: Returned; refund: Refund },
  ): Saga {
    const after = [pivot];
    saga.step('payment.refund', { account: order.account, ...refund }, { after });
    const steps = byInventory(order, returned.lines).map(({ inventory, lines }) => {
      const contract = `${inventory}.${goods}` as const;
      saga.step(contract, { ...returned, lines }, { after });
      return contract;
    });
    return saga.step('order.returned', { order: order.id, returnId: returned.returnId }, { after: ['payment.refund', ...steps] });
  }
}

/** Includes `kind` only for cancellations, so that older instances still accept ordinary returns during a rolling update. */
function kindOf(kind: ReturnOrder['kind']): { readonly kind?: 'cancel' } {
  return kind === 'cancel' ? { kind } : {};
}

/** How often transactions are marked as sent. It must be well below the 5 seconds after which the outbox would send them again. */
const MARK_EVERY_MS = 500;

/**
 * Marks outbox entries as sent, in batches, once the coordinator has accepted their transactions. If the service is killed before that, the
 * outbox sends them again, which is harmless because starting a transaction is idempotent.
 */
@Injectable()
export class BegunTransactions implements OnApplicationBootstrap, BeforeApplicationShutdown {
  private gids: string[] = [];
  private readonly task = new PeriodicTask({ round: () => this.mark(), everyMs: MARK_EVERY_MS, onFailure: () => undefined });

  constructor(
    private readonly outbox: Outbox,
    private readonly transactions: LocalTransactions,
  ) {}

  onApplicationBootstrap(): void {
    this.task.start();
  }

  async beforeApplicationShutdown(): Promise<void> {
    await this.task.stop();
    await this.mark().catch(() => undefined);
  }

  add(gid: string): void {
    this.gids.push(gid);
  }

  async mark(): Promise<void> {
    const gids = this.gids;
    this.gids = [];
    if (gids.length > 0) await this.transactions.run((manager) => this.outbox.markBegun(manager, gids), { retry: true });
  }
}

/** Notifies the shipping service of each confirmed order, with a global transaction of the `message` pattern. */
@Injectable()
export class Shipping implements OnApplicationBootstrap {
  private readonly logger = new Logger(Shipping.name);
  /** True if confirmed orders are shipped. */
  isOn: boolean;

  constructor(
    private readonly outbox: Outbox,
    private readonly transactions: OrderTransactions,
    private readonly assent: AssentClient,
    private readonly options: OrderOptions,
  ) {
    this.isOn = (options.shipping ?? 'off') !== 'off';
  }

  /** Checks in the background whether a shipping service exists, because the coordinator may start later than this service. */
  onApplicationBootstrap(): void {
    if (this.options.shipping === 'auto') void this.turnOffIfUnknown();
  }

  /** Adds the `ship` message to the outbox, which sends it if and only if the local transaction of `manager` commits. */
  async ship(manager: EntityManager, order: { readonly id: string } | { readonly gid: string }): Promise<void> {
    if (!this.isOn) return;
    await this.outbox.begin(manager, this.transactions.ship(await manager.findOneByOrFail(Order, order)));
  }

  /** Disables shipping if the coordinator knows no shipping service, because the messages would otherwise pile up in the outbox. */
  private async turnOffIfUnknown(): Promise<void> {
    if (await isParticipantKnown(this.assent, 'shipping')) return;
    this.isOn = false;
    this.logger.warn('The coordinator knows no participant "shipping", so confirmed orders are not shipped');
  }
}

/**
 * Returns false only if the coordinator reports the participant as unknown. The probe is a deliberately invalid transaction (two branches
 * with the same id), which never starts. The coordinator checks for unknown participants before it checks the ids.
 */
export async function isParticipantKnown(assent: Pick<AssentClient, 'begin'>, name: string): Promise<boolean> {
  const branch = { contract: `${name}.prepare` };
  try {
    await assent.begin({ name: 'ship', pattern: 'message', branches: [branch, branch] });
    return true;
  } catch (error) {
    return !isUnknownParticipant(error);
  }
}

export function isUnknownParticipant(error: unknown): boolean {
  return error instanceof AssentRequestError && error.code === 'unknown_participant';
}

/** Returns the result of `ask`. If the coordinator is unavailable or rejects the request, logs the error and returns `null`. */
export async function knownTransaction(
  { gid, order }: { readonly gid: string; readonly order: string },
  logger: Logger,
  ask: () => Promise<TransactionResult | null>,
): Promise<TransactionResult | null> {
  try {
    return await ask();
  } catch (error) {
    if (!(error instanceof AssentError)) throw error;
    if (error instanceof AssentRequestError)
      logger.error(`Transaction ${gid} of order ${order} rejected by the coordinator: ${error.message}`);
    return null;
  }
}

/** The types of all the shop's contracts. With them, the coordinator client turns an invalid payload into a compile error. */
export type ShopContracts = InventoryContracts & PaymentContracts & OrderContracts & ShippingContracts;
