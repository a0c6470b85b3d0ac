/** The payment is declined inside the try, which aborts the order whatever its caller does with the reply. */
import { type BranchContext, BusinessRejection, Cancel, Confirm, TccBranch, Try } from 'assent/participant';
import { MoreThanOrEqual } from 'typeorm';
import type { Order } from '../shared/order.js';
import { Wallet } from './wallet.entity.js';

type Charge = Pick<Order, 'account' | 'cents'>;

@TccBranch('payment.freeze')
export class FreezeMoney {
  @Try()
  async freeze({ account, cents }: Charge, { manager }: BranchContext) {
    const covered = { account, balance: MoreThanOrEqual(cents) };
    const { affected } = await manager.decrement(Wallet, covered, 'balance', cents);
    if (affected === 0) throw new BusinessRejection('INSUFFICIENT_FUNDS', `${account} cannot pay ${cents} cents`);
    await manager.increment(Wallet, { account }, 'frozen', cents);
  }

  @Confirm()
  async collect({ account, cents }: Charge, { manager }: BranchContext) {
    await manager.decrement(Wallet, { account }, 'frozen', cents);
  }

  @Cancel()
  async release({ account, cents }: Charge, { manager }: BranchContext) {
    await manager.decrement(Wallet, { account }, 'frozen', cents);
    await manager.increment(Wallet, { account }, 'balance', cents);
  }
}
