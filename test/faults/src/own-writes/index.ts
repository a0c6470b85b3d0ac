/** A shop whose checkout uses `commitWith`, and the means to fault and audit it. */
export { type Customer, isSettled, send } from './answers.js';
export { audit, fill } from './books.js';
export { type Harm, Harms, KILLS, type Outage } from './harms.js';
export { MongoStack } from './mongo-stack.js';
export { servers } from './servers.js';
export { type Checkout, OwnWritesStack } from './stack.js';
export { MOMENTS } from './tripwires.js';
