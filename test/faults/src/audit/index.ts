/** What must be true when the dust has settled. */
export { type Audit, audit, checkTotals, type Expected, type Holdings } from './audit.js';
export { describeEffects, isExactly, readEffects } from './books.js';
export { auditOrders } from './order-audit.js';
