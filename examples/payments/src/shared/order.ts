/** The payloads that the services exchange. */

/** `cents` is the price of one unit. */
export type Line = { sku: string; quantity: number; cents: number };

/**
 * `paymentMethod` and `customer` are Stripe's ids. The coordinator stores every payload, so never add a card's number or code.
 * `isCustomerPresent` is false for a charge that you start yourself, such as a renewal.
 */
export type Card = { paymentMethod: string; customer?: string; isCustomerPresent: boolean };

export type Charge = Card & { orderId: string; amount: number };

export function totalOf(lines: Line[]): number {
  return lines.reduce((sum, { quantity, cents }) => sum + quantity * cents, 0);
}
