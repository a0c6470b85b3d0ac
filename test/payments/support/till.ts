/** A provider in memory, for the stories that need no real provider's rules. Its links accept any number of payments until they expire. */
import type { LinkState, PaymentProvider, Price, RefundState } from 'assent/payments';
import type { Books } from './stage.js';

interface Link extends LinkState {
  readonly sale: Price;
}

type Payment = { id: string; amount: number };

export class Till implements PaymentProvider, Books {
  readonly currencies = ['EUR', 'JPY'];
  hasIdempotentRefunds = true;
  /** `ignored` stands for a provider that cannot expire a link. */
  expiry: 'closes' | 'ignored' = 'closes';
  keys: 'honoured' | 'ignored' = 'honoured';
  readonly links = new Map<string, Link>();
  readonly refunds: (RefundState & { readonly paymentId: string })[] = [];
  /** The names of the methods that were called. */
  readonly requests: string[] = [];
  private readonly events: string[] = [];

  async open(sale: Price, reference: string) {
    this.requests.push('open');
    const id = `link-${this.links.size + 1}`;
    this.links.set(id, { sale, reference, status: 'open', payments: [] });
    return { id };
  }

  async lookUp(linkId: string): Promise<LinkState> {
    this.requests.push('lookUp');
    return structuredClone(this.links.get(linkId) ?? { status: 'closed', payments: [] });
  }

  /** It also cancels a debit that is on its way. */
  async expire(linkId: string) {
    this.requests.push('expire');
    const link = this.links.get(linkId);
    if (link !== undefined && this.expiry === 'closes') link.status = 'closed';
  }

  async refund(payment: Payment, amount: number, key: string) {
    this.requests.push('refund');
    if (this.keys === 'honoured' && this.refunds.some((refund) => refund.key === key)) return;
    if (amount > payment.amount - this.refunded(payment.id)) throw new Error('The amount is more than what remains.');
    this.refunds.push({ paymentId: payment.id, amount, key, status: 'succeeded' });
  }

  async refundsOf({ id }: Payment) {
    this.requests.push('refundsOf');
    return structuredClone(this.refunds.filter(({ paymentId }) => paymentId === id));
  }

  /** Does what a customer does, and returns the payment's id. The link stays open, unless the test closes it. */
  pay(linkId: string, changes: Partial<Price> = {}): string {
    const link = this.links.get(linkId)!;
    if (link.status === 'closed') throw new Error(`${linkId} is closed.`);
    const id = `${linkId}-payment-${link.payments.length + 1}`;
    link.payments.push({ id, amount: link.sale.amount, currency: link.sale.currency, ...changes });
    this.events.push(linkId);
    return id;
  }

  payAndClose(linkId: string, changes: Partial<Price> = {}): void {
    this.pay(linkId, changes);
    this.setStatus(linkId, 'closed');
  }

  setStatus(linkId: string, status: LinkState['status']): void {
    this.links.get(linkId)!.status = status;
    this.events.push(linkId);
  }

  takeEvents(): string[] {
    return this.events.splice(0);
  }

  kept(): number {
    const payments = [...this.links.values()].flatMap((link) => link.payments);
    return payments.reduce((sum, { id, amount }) => sum + amount - this.refunded(id), 0);
  }

  private refunded(id: string): number {
    const paid = this.refunds.filter(({ paymentId, status }) => paymentId === id && status !== 'failed');
    return paid.reduce((sum, { amount }) => sum + amount, 0);
  }
}
