/** The two steps of the sagas, and the branch of the TCC purchase. */
import { Action, type BranchContext, Cancel, Compensate, Confirm, SagaStep, TccBranch, Try } from 'assent/participant';
import type { Line } from '../shared/order.js';
import { putBack, take } from './stock.js';

type Goods = { lines: Line[] };

@SagaStep('inventory.deduct')
export class DeductStock {
  @Action()
  deduct({ lines }: Goods, { manager }: BranchContext) {
    return take(manager, lines);
  }

  @Compensate()
  restore({ lines }: Goods, { manager }: BranchContext) {
    return putBack(manager, lines);
  }
}

/** It follows the pivot of a cancellation or a return, so nothing undoes it. */
@SagaStep('inventory.restock', { compensate: 'none' })
export class Restock {
  @Action()
  restock({ lines }: Goods, { manager }: BranchContext) {
    return putBack(manager, lines);
  }
}

@TccBranch('inventory.reserve')
export class ReserveStock {
  @Try()
  reserve({ lines }: Goods, { manager }: BranchContext) {
    return take(manager, lines);
  }

  /** The try has already taken the goods from the stock. */
  @Confirm()
  keep() {}

  @Cancel()
  release({ lines }: Goods, { manager }: BranchContext) {
    return putBack(manager, lines);
  }
}
