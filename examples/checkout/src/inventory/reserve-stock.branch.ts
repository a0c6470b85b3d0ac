/** Each method runs in a local transaction. What it writes through `manager` takes effect once, however often the call arrives. */
import { type BranchContext, BusinessRejection, Cancel, Confirm, TccBranch, Try } from 'assent/participant';
import { MoreThanOrEqual } from 'typeorm';
import type { Order } from '../shared/order.js';
import { Stock } from './stock.entity.js';

type Line = Pick<Order, 'sku' | 'quantity'>;

@TccBranch('inventory.reserve')
export class ReserveStock {
  @Try()
  async reserve({ sku, quantity }: Line, { manager }: BranchContext) {
    const inStock = { sku, available: MoreThanOrEqual(quantity) };
    const { affected } = await manager.decrement(Stock, inStock, 'available', quantity);
    if (affected === 0) throw new BusinessRejection('OUT_OF_STOCK', `${sku} is sold out`);
    await manager.increment(Stock, { sku }, 'reserved', quantity);
  }

  @Confirm()
  async sell({ sku, quantity }: Line, { manager }: BranchContext) {
    await manager.decrement(Stock, { sku }, 'reserved', quantity);
  }

  @Cancel()
  async release({ sku, quantity }: Line, { manager }: BranchContext) {
    await manager.decrement(Stock, { sku }, 'reserved', quantity);
    await manager.increment(Stock, { sku }, 'available', quantity);
  }
}
