import { type Books, type OrderBook, type Payment, type Transaction, violationsOf } from './audit.js';

const PAID: Payment = { state: 'captured', kept: 1_000, refunds: 0 };
const REFUNDED: Payment = { state: 'captured', kept: 0, refunds: 1 };
const HALF_REFUNDED: Payment = { ...REFUNDED, kept: 500 };
const SOLD: OrderBook = { id: 'order-1', status: 'committed', row: 'paid', goods: { tea: 2 }, payments: [PAID], mustNotBeSold: false };
const RETURNED: OrderBook = { ...SOLD, goods: { tea: 1 }, payments: [HALF_REFUNDED] };
const CANCELLED: OrderBook = { ...SOLD, row: 'cancelled', payments: [REFUNDED], mustNotBeSold: true };
const RELEASED: OrderBook = { ...SOLD, status: 'aborted', row: 'cancelled', payments: [{ state: 'closed', kept: 0, refunds: 0 }] };
const FOLLOWER: Transaction = { gid: 'follower', name: 'payment.stripe-follow', status: 'committing', needsOperator: false };

function booksOf(...orders: OrderBook[]): Books {
  const tea = orders.reduce((sum, { row, goods }) => sum + (row === 'paid' ? goods.tea! : 0), 0);
  const refunded = orders.flatMap(({ payments }) => payments.filter(({ refunds }) => refunds > 0));
  return { orders, transactions: refunded.map(() => FOLLOWER), taken: { tea, cup: 0 } };
}

describe('the audit of goods and money', () => {
  it('accepts an order that is sold, returned, cancelled, refunded or released', () => {
    const books = booksOf(SOLD, RETURNED, CANCELLED, RELEASED, { ...RELEASED, payments: [REFUNDED] }, { ...RELEASED, payments: [] });
    expect(violationsOf(books, 'page')).toEqual([]);
  });

  it.each<[string, OrderBook, string]>([
    ['money that is kept without goods', { ...RELEASED, payments: [PAID] }, 'kept 1000 cents for goods that cost 0'],
    ['a second payment for the same goods', { ...SOLD, payments: [PAID, PAID] }, 'kept 2000 cents'],
    ['a return that was paid twice', { ...RETURNED, payments: [REFUNDED] }, 'kept 0 cents for goods that cost 500'],
    ['a return that was never paid', { ...RETURNED, payments: [PAID] }, 'kept 1000 cents for goods that cost 500'],
    ['goods that were never paid', { ...SOLD, payments: [] }, 'kept 0 cents'],
    ['goods whose payment was refunded', { ...SOLD, payments: [REFUNDED] }, 'kept 0 cents'],
    ['goods for an aborted checkout', { ...SOLD, status: 'aborted' }, 'its checkout is aborted'],
    ['a committed checkout without goods', { ...RELEASED, status: 'committed' }, 'its checkout has committed'],
    ['goods for a cancelled order', { ...SOLD, mustNotBeSold: true }, 'declined or cancelled'],
    ['a row that was left pending', { ...RELEASED, row: 'pending' }, 'nothing will decide it'],
    ['a hold that was not released', { ...RELEASED, payments: [{ state: 'held', kept: 0, refunds: 0 }] }, 'still has a hold'],
    ['a link that was left open', { ...RELEASED, payments: [{ state: 'open', kept: 0, refunds: 0 }] }, 'can still be paid'],
    ['an order that never began', { ...RELEASED, status: null }, 'no checkout'],
  ])('finds %s', (_, order, words) => {
    expect(violationsOf(booksOf(order), 'page')).toEqual([expect.stringContaining(words)]);
  });

  it('finds a card that was charged for an aborted order, even if it was refunded', () => {
    const books = booksOf({ ...RELEASED, payments: [REFUNDED] });
    expect(violationsOf(books, 'card')).toEqual(['order-1 is cancelled, but its card was charged and refunded']);
  });

  it('finds stock that an aborted order has kept', () => {
    const books = { ...booksOf(SOLD, RELEASED), taken: { tea: 4, cup: 0 } };
    expect(violationsOf(books, 'page')).toEqual(['4 units of tea have left the stock, but the customers have kept 2']);
  });

  it('finds a refund that nothing follows', () => {
    expect(violationsOf({ ...booksOf(RETURNED), transactions: [] }, 'page')).toEqual(['1 refunds have 0 followers']);
  });

  it('finds the transactions that have not ended or need an operator', () => {
    const transactions = [
      { gid: 'ended', name: 'checkout', status: 'committed', needsOperator: false },
      { gid: 'stuck', name: 'takeBack', status: 'committing', needsOperator: false },
      { gid: 'mixed', name: 'checkout', status: 'aborted', needsOperator: true },
    ];
    const violations = violationsOf({ ...booksOf(), transactions }, 'page');
    expect(violations).toEqual(['stuck is still committing', 'mixed is aborted, and needs an operator']);
  });
});
