/** The steps of an order in the services' databases. */
import type { LocalTransaction } from '../participant/local-database.js';
import type { Purchase } from './transactions.js';

/** Changes the rows of one step. Throws `BusinessRejection`. Returns `'pending'` if it has changed nothing and the coordinator must ask again. */
export type Handler = (tx: LocalTransaction, payload: Purchase, nowMs: number) => unknown;

/** By contract and op. */
export type Handlers = Readonly<Record<string, Handler>>;
