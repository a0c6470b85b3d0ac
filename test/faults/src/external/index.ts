/** A payment service whose external branches call a provider that counts. */
export { type Evidence, endOf, violationsOf } from './audit.js';
export { type Harm, harmsOf, inflict, type Outage } from './harms.js';
export { type Order, orderOf } from './orders.js';
export { type PaymentStack, settledView, withPaymentStack } from './stack.js';
