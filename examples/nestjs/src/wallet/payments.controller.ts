/** Pays a booking: the seats service names the price, and both services take part or neither. */
import { Body, Controller, Get, Headers, Param, Post } from '@nestjs/common';
import { AssentClient, type Contract } from 'assent/client';
import { DataSource } from 'typeorm';
import { z } from 'zod';
import { Account, type Charge } from './branches.js';

/** The contracts that a payment calls, with payload and result. */
export type Contracts = {
  'seats.sell': Contract<{ booking: string }, { price: number }>;
  'wallet.freeze': Contract<Charge>;
};

const Payment = z.object({ booking: z.string(), account: z.string() });
type Payment = z.infer<typeof Payment>;

@Controller()
export class PaymentsController {
  constructor(
    private readonly assent: AssentClient<Contracts>,
    private readonly dataSource: DataSource,
  ) {}

  /** A caller that got no answer repeats the request with the same `Idempotency-Key`, and pays once. */
  @Post('payments')
  async pay(@Body({ schema: Payment }) { booking, account }: Payment, @Headers('idempotency-key') gid?: string) {
    const { value: price, transaction } = await this.assent.globalTransaction(
      'payment',
      async (tx) => {
        const { price } = await tx.try('seats.sell', { booking });
        await tx.try('wallet.freeze', { account, amount: price });
        return price;
      },
      { key: booking, commitsOnReturn: true, wait: 'final', ...(gid !== undefined && { gid }) },
    );
    return { price, status: transaction.status };
  }

  @Get('accounts/:id')
  show(@Param('id') id: string) {
    return this.dataSource.getRepository(Account).findOneBy({ id });
  }
}
