/** Stands for your help desk. A person must find another way to return the money of a refund that has failed. */
import { Injectable } from '@nestjs/common';
import type Stripe from 'stripe';
import { Column, Entity, EntityManager, PrimaryColumn } from 'typeorm';

@Entity()
export class Ticket {
  @PrimaryColumn('varchar') refundId!: string;
  @Column('varchar', { nullable: true }) paymentId!: string | null;
}

@Injectable()
export class Support {
  constructor(private readonly db: EntityManager) {}

  /** An event can arrive twice, so the refund's id is the ticket's key. */
  async openTicket({ id, payment_intent }: Stripe.Refund) {
    await this.db.upsert(Ticket, { refundId: id, paymentId: payment_intent as string | null }, ['refundId']);
  }
}
