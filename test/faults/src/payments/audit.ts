/** Compares the goods that each customer has kept with the money that the shop has kept, as its tables and the provider's books show them. */

/** The units of each product. */
export type Goods = Readonly<Record<string, number>>;

export interface Payment {
  /** `open` can still be paid, `held` is authorized but not captured, and `closed` has taken no money and never will. */
  readonly state: 'open' | 'held' | 'captured' | 'closed';
  /** The cents that the shop has taken and not refunded. */
  readonly kept: number;
  /** The number of its refunds that have not failed. */
  readonly refunds: number;
}

export interface Transaction {
  readonly gid: string;
  readonly name: string;
  readonly status: string;
  readonly needsOperator: boolean;
}

/** Everything that is known of an order once the faults have ended. */
export interface OrderBook {
  readonly id: string;
  /** The status of its checkout, or `null` if it has none. */
  readonly status: string | null;
  /** The status in its row, or `null` if it has none. */
  readonly row: string | null;
  /** The cart without the returns that the shop has confirmed. It comes from the customer, and not from the row. */
  readonly goods: Goods;
  /** Without the links that a repeated opening has left behind, which no customer has seen or paid. */
  readonly payments: readonly Payment[];
  /** Set if its card is declined, or its customer was told that it is cancelled. */
  readonly mustNotBeSold: boolean;
}

export interface Books {
  readonly orders: readonly OrderBook[];
  /** All of them, including the sagas of the payments module. */
  readonly transactions: readonly Transaction[];
  /** What has left the stock. */
  readonly taken: Goods;
}

/** A payment page refunds the payment of an aborted order, whereas the card of such an order must never be charged. */
export type Program = 'page' | 'card';

export const PRICES: Goods = { tea: 500, cup: 1_200 };

const isFollower = ({ name }: Transaction) => name.endsWith('-follow');
const isSold = ({ row }: OrderBook) => row === 'paid' || row === 'shipped';
const sumOf = (numbers: readonly number[]) => numbers.reduce((sum, number) => sum + number, 0);
const keptUnits = (order: OrderBook, sku: string) => (isSold(order) ? (order.goods[sku] ?? 0) : 0);

/** The follower of a refund sleeps for a month. */
export function isAtRest(transaction: Transaction): boolean {
  return ['committed', 'aborted', ...(isFollower(transaction) ? ['committing'] : [])].includes(transaction.status);
}

export function endOf(order: OrderBook): 'sold' | 'partly returned' | 'cancelled after the sale' | 'refunded' | 'released' {
  const isRefunded = order.payments.some(({ refunds }) => refunds > 0);
  if (isSold(order)) return isRefunded ? 'partly returned' : 'sold';
  if (order.status === 'committed') return 'cancelled after the sale';
  return isRefunded ? 'refunded' : 'released';
}

export function violationsOf({ orders, transactions, taken }: Books, program: Program): string[] {
  const refunds = sumOf(orders.flatMap(({ payments }) => payments.map((payment) => payment.refunds)));
  const followers = transactions.filter(isFollower).length;
  return [
    ...transactions.flatMap(faultsOfTransaction),
    ...(followers === refunds ? [] : [`${refunds} refunds have ${followers} followers`]),
    ...Object.keys(PRICES).flatMap((sku) => {
      const kept = sumOf(orders.map((order) => keptUnits(order, sku)));
      return kept === taken[sku] ? [] : `${taken[sku]} units of ${sku} have left the stock, but the customers have kept ${kept}`;
    }),
    ...orders.flatMap((order) => faultsOfOrder(order, program).map((fault) => `${order.id} is ${order.row}, but ${fault}`)),
  ];
}

function faultsOfTransaction(transaction: Transaction): string[] {
  const { gid, status, needsOperator } = transaction;
  if (needsOperator) return [`${gid} is ${status}, and needs an operator`];
  return isAtRest(transaction) ? [] : [`${gid} is still ${status}`];
}

function faultsOfOrder(order: OrderBook, program: Program): string[] {
  const { status, row, payments, mustNotBeSold } = order;
  const price = sumOf(Object.entries(PRICES).map(([sku, cents]) => cents * keptUnits(order, sku)));
  const kept = sumOf(payments.map((payment) => payment.kept));
  const faults = [
    status === null && 'it has no checkout',
    row === 'pending' && 'nothing will decide it',
    isSold(order) && status !== 'committed' && `its checkout is ${status}`,
    isSold(order) && mustNotBeSold && 'it was declined or cancelled',
    !isSold(order) && status === 'committed' && !mustNotBeSold && 'its checkout has committed',
    kept !== price && `the shop has kept ${kept} cents for goods that cost ${price}`,
    program === 'card' && payments.some(({ refunds }) => refunds > 0) && 'its card was charged and refunded',
    payments.some(({ state }) => state === 'held') && 'its card still has a hold',
    payments.some(({ state }) => state === 'open') && 'it can still be paid',
  ];
  return faults.filter((fault) => fault !== false);
}
