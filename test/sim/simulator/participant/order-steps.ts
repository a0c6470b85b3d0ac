/** The steps of an order in the services' databases. */
import type { LocalTransaction } from './local-database.js';

export interface Purchase {
  readonly order: string;
  readonly account: string;
  readonly sku: string;
  readonly quantity: number;
  /** Database time. */
  readonly payUntilMs: number;
  /** The time to pay, from the request on. */
  readonly delayMs: number;
}

/** Changes the rows of one step. Throws `BusinessRejection`. Returns `'pending'` if it has changed nothing and the coordinator must ask again. */
export type Handler = (tx: LocalTransaction, payload: Purchase, nowMs: number) => unknown;

/** By contract and op. */
export type Handlers = Readonly<Record<string, Handler>>;
