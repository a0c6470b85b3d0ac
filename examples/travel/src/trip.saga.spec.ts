/** The logic of the saga, played on the coordinator's state machine with a virtual clock and without an application. */
import { playSaga, refuses } from 'assent/testing';
import { type Booking, DAY_MS, Trip } from './contracts.js';
import { MockPaymentProvider } from './providers.js';
import { TripSaga } from './trip.saga.js';

const approved = { name: 'approval', payload: { approved: true }, afterMs: DAY_MS } as const;
const paid = { name: 'payment', payload: { paid: true }, afterMs: DAY_MS + 60_000 } as const;

async function play(changes: Partial<Trip>, ...signals: { name: 'approval' | 'payment'; payload: object; afterMs: number }[]) {
  const payments = new MockPaymentProvider(() => undefined);
  const emails: string[] = [];
  const trips = new TripSaga(payments, { send: async (subject) => void emails.push(subject) });
  const departsAt = new Date(Date.now() + 30 * DAY_MS).toISOString();
  const trip = { flight: 'TP533', hotel: 'palace', secondHotel: 'harbour', card: 'visa', departsAt, ...changes };
  const book = ({ offer }: Booking) => (offer === 'full' ? refuses('SOLD_OUT') : { offer, price: 100 });
  const options = { schema: Trip, deadlineMs: 4 * DAY_MS, signals };
  const played = await playSaga(trips.book.bind(trips), trip, { 'flight.book': book, 'hotel.book': book }, options);
  return { ...played, emails, charges: [...payments.charges.values()] };
}

describe('A trip', () => {
  it('is charged once, and its reminder is sent on the day before the departure', async () => {
    const { status, result, charges, emails, sleptMs } = await play({}, approved, paid);
    expect([status, result]).toEqual(['committed', { hotel: 'palace', amount: 200 }]);
    expect(charges).toMatchObject([{ amount: 200, isRefunded: false }]);
    expect(emails).toEqual(['Your tickets for TP533', 'Check in for TP533']);
    // It was paid on the first day, and departs on the thirtieth.
    expect(Math.round(sleptMs / DAY_MS)).toBe(28);
  });

  it('uses the second hotel if the first is sold out', async () => {
    expect(await play({ hotel: 'full' }, approved, paid)).toMatchObject({ status: 'committed', result: { hotel: 'harbour' } });
  });

  it('releases the flight if both hotels are sold out', async () => {
    expect(await play({ hotel: 'full', secondHotel: 'full' })).toMatchObject({ rejection: { code: 'SOLD_OUT' }, undone: ['flight.book'] });
  });

  it.each([
    ['APPROVAL_EXPIRED', {}, [{ ...approved, afterMs: 3.5 * DAY_MS }]],
    ['NOT_APPROVED', {}, [{ ...approved, payload: { approved: false } }]],
    ['CARD_DECLINED', { card: 'declined' }, [approved]],
  ])('releases the hotel and the flight after %s, without a charge', async (code, changes, signals) => {
    expect(await play(changes, ...signals)).toMatchObject({ rejection: { code }, undone: ['hotel.book', 'flight.book'], charges: [] });
  });

  it('is refunded if the webhook does not arrive', async () => {
    expect(await play({}, approved)).toMatchObject({ rejection: { code: 'NOT_PAID' }, charges: [{ isRefunded: true }], emails: [] });
  });
});
