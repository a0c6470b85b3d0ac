/** Holds seats for two minutes, in which they can be paid. */
import { randomUUID } from 'node:crypto';
import { Body, ConflictException, Controller, Get, Param, Post } from '@nestjs/common';
import { AssentClient } from 'assent/client';
import { LocalTransactions, Outbox } from 'assent/participant';
import { DataSource, In, IsNull } from 'typeorm';
import { z } from 'zod';
import { Booking, Seat } from './tables.js';

const HOLD_MS = Number(process.env.HOLD_MS ?? 120_000);

const Wish = z.object({ places: z.array(z.string()).min(1), email: z.email() });
type Wish = z.infer<typeof Wish>;

@Controller('bookings')
export class BookingsController {
  constructor(
    private readonly assent: AssentClient,
    private readonly transactions: LocalTransactions,
    private readonly outbox: Outbox,
    private readonly dataSource: DataSource,
  ) {}

  @Post()
  hold(@Body({ schema: Wish }) { places, email }: Wish) {
    const booking = randomUUID();
    const expiry = this.assent.message('booking-expires', { key: booking, delayMs: HOLD_MS }).deliver('seats.expire', { booking });
    return this.transactions.run(
      async (manager) => {
        const { affected } = await manager.update(Seat, { place: In(places), booking: IsNull() }, { booking });
        if (affected !== places.length) throw new ConflictException('a seat is taken');
        await manager.insert(Booking, { id: booking, email, status: 'held' });
        // The message begins if and only if the booking is stored.
        await this.outbox.begin(manager, expiry);
        return { booking };
      },
      { retry: true },
    );
  }

  @Get(':id')
  show(@Param('id') id: string) {
    return this.dataSource.getRepository(Booking).findOneBy({ id });
  }
}
