/** Orders that are paid later, shipped and returned, with the services that keep them. */
export type { Handlers } from './handlers.js';
export { Shop, shopServices } from './shop.js';
export type { Purchase } from './transactions.js';
