/** Mutants of the shop's services: each breaks one rule in the life of an order. Their suites run on SQLite. */
const steps = 'apps/order/src/races.spec.ts';
const transactions = 'apps/order/src/order-transactions.spec.ts';

/** @type {readonly import('./registry.mjs').Mutant[]} */
export const orderMutants = [
  {
    name: 'begins the payment of a cancelled order',
    file: 'apps/order/src/steps.ts',
    original: "SET status = 'paying', updated_at = ? WHERE id = ? AND status = 'awaiting_payment'",
    mutated: "SET status = 'paying', updated_at = ? WHERE id = ? AND status IN ('awaiting_payment', 'cancelled')",
    suite: steps,
  },
  {
    name: 'lets an order expire while its payment is under way',
    file: 'apps/order/src/steps.ts',
    original: "\n  WHERE id = ? AND status = 'awaiting_payment'`;",
    mutated: "\n  WHERE id = ? AND status IN ('awaiting_payment', 'paying')`;",
    suite: steps,
  },
  {
    name: 'takes an early message for the end of the time to pay',
    file: 'apps/order/src/steps.ts',
    original: 'if (leftMs > 0) return branch.pending({ retryAfterMs: leftMs });',
    mutated: '',
    suite: steps,
  },
  {
    name: 'does not release the goods of an expired order',
    file: 'apps/order/src/steps.ts',
    original: 'if (expired === 1) await this.outbox.begin(manager, this.transactions.release(order));\n    else if',
    mutated: 'if',
    suite: steps,
  },
  {
    name: 'counts units as returned after their return was refused',
    file: 'apps/order/src/steps.ts',
    original: 'await subtractReturned(manager, orderId, lines);',
    mutated: '',
    suite: steps,
  },
  {
    name: 'returns more units than were sold',
    file: 'apps/order/src/requests/objections.ts',
    original: ' AND returned + ? <= quantity`, [quantity, order.id, sku, quantity]',
    mutated: '`, [quantity, order.id, sku]',
    suite: steps,
  },
  {
    name: 'refunds a return before the goods are withdrawn',
    file: 'apps/order/src/order-transactions.ts',
    original: "{ pivot: 'shipping.withdraw', goods: 'takeBack'",
    mutated: "{ pivot: 'order.return', goods: 'takeBack'",
    suite: transactions,
  },
  {
    name: 'hands over a parcel whose goods were withdrawn',
    file: 'apps/shipping/src/shipments.ts',
    original: "WHERE order_id = ? AND status = 'ready'`;",
    mutated: "WHERE order_id = ? AND status <> 'handed_over'`;",
    suite: 'apps/shipping/src/shipping.db.spec.ts',
  },
  {
    name: 'begins another return for a repeated request',
    file: 'apps/order/src/requests/order-requests.ts',
    original: "await insertRequest(manager, { orderId, id, gid, content }, 'asked');",
    mutated: "await insertRequest(manager, { orderId, id: gid, gid, content }, 'asked');",
    suite: steps,
  },
  {
    name: 'lets a deadline undo the opening of an order',
    file: 'apps/order/src/orders/checkout.ts',
    original: 'idempotencyKey, contentHash }, { pivot: true });',
    mutated: 'idempotencyKey, contentHash });',
    suite: transactions,
  },
];
