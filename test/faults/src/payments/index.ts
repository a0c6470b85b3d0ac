/** The programs of examples/payments as real processes, their customers and faults, and the audit of goods and money. */
export { endOf, type OrderBook } from './audit.js';
export { auditOf, type Receipt } from './books.js';
export { type Harm, harmsOf, inflict } from './harms.js';
export { LaggingPostgres, REPLICA_LAG_MS } from './lagging-postgres.js';
export { habits, PageCustomers } from './page-customers.js';
export { PaymentsShop } from './stack.js';
export type { StripeRequest } from './stripe-front.js';
