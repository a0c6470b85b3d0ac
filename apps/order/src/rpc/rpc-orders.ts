/** Runs `RpcCheckout` for a customer's request, which gets the same responses as in the other modes. */
import { Injectable, Logger, ServiceUnavailableException } from '@nestjs/common';
import { AssentClient, BranchRejectedError } from 'assent/client';
import { NewOrder } from '../contracts/index.js';
import { type Order, requireDefaultInventory } from '../orders/order.js';
import { Orders } from '../orders/orders.js';
import { within } from '../orders/within.js';
import { RpcCheckout } from './rpc-checkout.js';

@Injectable()
export class RpcOrders {
  private readonly logger = new Logger(RpcOrders.name);

  constructor(
    private readonly assent: AssentClient,
    private readonly rpc: RpcCheckout,
    private readonly orders: Orders,
  ) {}

  /** Returns the order that the checkout has stored. A checkout that takes longer than `waitMs` continues in the background. */
  async place(draft: Order, waitMs: number): Promise<Order> {
    requireDefaultInventory(draft);
    const ended = this.checkOut(NewOrder.parse(draft));
    const find = () => this.orders.findByKey(draft.idempotencyKey, draft.contentHash);
    await within(waitMs, ended, () => undefined);
    const order = (await find()) ?? (await ended.then(find));
    if (order !== null) return order;
    const detail = 'The checkout could not begin. Repeat the request with the same Idempotency-Key.';
    throw new ServiceUnavailableException({ code: 'outcome_unknown', detail });
  }

  /** Never throws, because an error does not always mean an abort: the response to the commit may have been lost. */
  private async checkOut(order: NewOrder): Promise<void> {
    try {
      // No gateway removes `assent-*` headers here, with which a customer could make the checkout join another transaction.
      await this.assent.outsideTransaction(() => this.rpc.checkout(order));
    } catch (error) {
      if (error instanceof BranchRejectedError) return;
      const reason = (error as Partial<Error>).message ?? String(error);
      this.logger.warn(`The checkout of order ${order.id} has failed: ${reason}`);
    }
  }
}
