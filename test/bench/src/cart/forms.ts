/** The cart of an order, and the three forms in which a service can turn it into branches. */
import { z } from 'zod';

/** One branch for the cart, a branch for each line, or those branches in `Promise.all`. */
export const forms = ['whole', 'lines', 'parallel'] as const;

/** Each line takes one unit of its article. */
export const Cart = z.object({ form: z.enum(forms), skus: z.array(z.string()) });
type Cart = z.infer<typeof Cart>;

export interface Carts {
  readonly form: Cart['form'];
  readonly lines: number;
  /** The number of articles among which the customers choose. */
  readonly articles: number;
}

/** Chooses distinct articles at random, in no order. */
export function fillCart({ form, lines, articles }: Carts): Cart {
  const skus = new Set<string>();
  while (skus.size < lines) skus.add(String(Math.floor(Math.random() * articles)));
  return { form, skus: [...skus] };
}

interface WithCart {
  readonly id: string;
  readonly sku: string;
  readonly cart?: Cart | undefined;
}

/** Runs one branch of a service. `branch` is its id, if the service has several in this order. */
type RunBranch<Order> = (payload: Order, branch?: string) => Promise<unknown>;

/** Runs the branches that the service `role` has in an order. Only the inventory can have several, each like an order of one line. */
export async function runBranches<Order extends WithCart>(role: string, order: Order, run: RunBranch<Order>): Promise<void> {
  const { cart } = order;
  if (role !== 'inventory' || cart === undefined || cart.form === 'whole') {
    await run(order);
    return;
  }
  const runLine = (sku: string) => run({ ...order, id: `${order.id}-${sku}`, sku, cart: undefined }, `line-${sku}`);
  if (cart.form === 'parallel') await Promise.all(cart.skus.map(runLine));
  else for (const sku of cart.skus) await runLine(sku);
}
