/** Orders that are paid later, shipped and returned, with the services that keep them. */
export { Shop, shopServices } from './shop.js';
