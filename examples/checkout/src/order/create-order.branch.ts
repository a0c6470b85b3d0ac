/** The order service's own write is a branch too, because an abort undoes nothing else. */
import { type BranchContext, Cancel, Confirm, TccBranch, Try } from 'assent/participant';
import type { Order } from '../shared/order.js';
import { OrderRow } from './order.entity.js';

@TccBranch('order.create')
export class CreateOrder {
  @Try()
  async create(order: Order, { manager }: BranchContext) {
    await manager.insert(OrderRow, { ...order, status: 'pending' });
  }

  @Confirm()
  async place({ id }: Order, { manager }: BranchContext) {
    await manager.update(OrderRow, { id }, { status: 'placed' });
  }

  // The row is deleted instead of marked, so that the try can succeed again if the order is repeated after an error.
  @Cancel()
  async remove({ id }: Order, { manager }: BranchContext) {
    await manager.delete(OrderRow, { id });
  }
}
