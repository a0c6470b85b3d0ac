/** The shop's prices, and the bodies of its requests. */
import { z } from 'zod';
import type { Line } from '../shared/order.js';

export const PRICES_IN_CENTS = { cup: 1_200, piano: 90_000, sample: 0, sticker: 30, tea: 500 };
export type Sku = keyof typeof PRICES_IN_CENTS;
const SKUS = Object.keys(PRICES_IN_CENTS) as Sku[];

/** The browser makes a random id for each order, so a double click sends the same one twice. */
export const OrderId = z.uuid().toLowerCase();
const Wanted = z.object({ sku: z.enum(SKUS), quantity: z.int().min(1).max(100) });

export const Cart = z.object({ lines: z.array(Wanted).min(1).max(100) });
export type Cart = z.infer<typeof Cart>;

/** Its sender chooses the id, so that a repeated request is the same return. */
export const Return = z.object({ id: z.string().min(1).max(100), ...Wanted.shape });
export type Return = z.infer<typeof Return>;

/** The browser has this id from Stripe.js, or from the list of the customer's saved cards. */
export const ChosenCard = z.object({ paymentMethod: z.string().regex(/^pm_\w{1,200}$/) });
export type ChosenCard = z.infer<typeof ChosenCard>;

/** Returns one line for each product. Never take a price from the browser. */
export function priced({ lines }: Cart): Line[] {
  const quantityOf = (sku: Sku) => lines.filter((line) => line.sku === sku).reduce((sum, { quantity }) => sum + quantity, 0);
  return SKUS.map((sku) => ({ sku, quantity: quantityOf(sku), cents: PRICES_IN_CENTS[sku] })).filter(({ quantity }) => quantity > 0);
}
