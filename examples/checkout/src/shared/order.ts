/** The message that the order service sends to the other two. */
export interface Order {
  readonly id: string;
  readonly account: string;
  readonly sku: string;
  readonly quantity: number;
  readonly cents: number;
}
