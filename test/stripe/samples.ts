/** The classes of docs/guides/participants.md#call-a-payment-provider, and an application around them. */
import { sqliteOptions } from '@assent/database/sqlite';
import { Module, type Type } from '@nestjs/common';
import { TypeOrmModule } from '@nestjs/typeorm';
import { ParticipantModule } from 'assent/participant';
import { Column, Entity, PrimaryColumn, Repository } from 'typeorm';
import { evaluate, sample } from '../recipes/samples.js';
import { Stripe } from './imitation.js';

export const GUIDE = 'docs/guides/participants.md';

@Entity()
export class Payment {
  @PrimaryColumn('varchar') idempotencyKey: string;
  @Column('varchar') orderId: string;
  @Column('varchar', { nullable: true }) stripeId: string | null;
  @Column('varchar') status: string;
}

interface Classes {
  readonly CardPayment: Type;
  readonly ChargeCard: Type;
}

/** `change` plants a mistake in the printed code. */
export function classesOfGuide(change = (code: string) => code): Classes {
  const code = change(sample(GUIDE, 'class CardPayment') + sample(GUIDE, 'class ChargeCard'));
  return evaluate(code, '{ CardPayment, ChargeCard }', { Stripe, Payment, Repository });
}

export function moduleWith(stripe: object, providers: Type[]): Type {
  @Module({
    imports: [
      TypeOrmModule.forRoot({ ...sqliteOptions(':memory:'), entities: [Payment], synchronize: true }),
      TypeOrmModule.forFeature([Payment]),
      ParticipantModule.forRoot({ name: 'payment', defaults: '0.9', coordinator: true, createTables: true }),
    ],
    providers: [...providers, { provide: Stripe, useValue: stripe }],
  })
  class AppModule {}
  return AppModule;
}
