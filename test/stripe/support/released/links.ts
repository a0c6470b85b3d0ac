/** One row for each link to the payment page decides whether a payment counts or is refunded. */
import { Injectable } from '@nestjs/common';
import Stripe from 'stripe';
import { Column, Entity, EntityManager, IsNull, PrimaryColumn } from 'typeorm';
import { FREE, Refund } from './refund.saga.js';

@Entity()
export class PaymentLink {
  @PrimaryColumn('varchar') id!: string;
  @Column('varchar') gid!: string;
  @Column('boolean', { default: true }) isOpen!: boolean;
  @Column('varchar', { nullable: true }) paymentId!: string | null;
}

@Injectable()
export class Links {
  constructor(
    private readonly db: EntityManager,
    private readonly stripe: Stripe,
    private readonly refund: Refund,
  ) {}

  async add(id: string, gid: string) {
    await this.db.insert(PaymentLink, { id, gid });
  }

  /** A payment either claims its open link, whose gid is then returned, or is refunded. */
  async claim({ id, status, payment_status, payment_intent }: Stripe.Checkout.Session) {
    if (status !== 'complete' || payment_status === 'unpaid') return;
    const paymentId = (payment_intent as string | null) ?? FREE;
    await this.db.update(PaymentLink, { id, isOpen: true, paymentId: IsNull() }, { paymentId });
    const row = await this.db.findOneBy(PaymentLink, { id });
    if (row === null) return; // Another program has made this link.
    if (row.isOpen && row.paymentId === paymentId) return row.gid;
    await this.refund.start(paymentId);
  }

  /** Refunds the payment that has claimed the link. From now on, `claim` refunds any other. */
  async close(id: string) {
    await this.db.update(PaymentLink, { id }, { isOpen: false });
    const paymentId = await this.paymentOf(id);
    if (paymentId) await this.refund.start(paymentId);
    else await this.expire(id); // Let it throw, so that it is repeated.
  }

  /** Stops further payments, and finds one that no webhook has reported yet. */
  async expire(id: string, options?: Stripe.RequestOptions) {
    try {
      await this.stripe.checkout.sessions.expire(id, {}, options);
    } catch (error) {
      const session = await this.stripe.checkout.sessions.retrieve(id);
      if (session.status === 'open') throw error;
      await this.claim(session);
    }
  }

  async paymentOf(id: string) {
    return (await this.db.findOneByOrFail(PaymentLink, { id })).paymentId;
  }
}
