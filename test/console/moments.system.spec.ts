/** How the console reads times: as its page writes them, in the zone that the page shows. */
import { beginOfDay, readMoment, writeMoment } from '../../apps/console/src/data/moments.js';
import { queryOf } from '../../apps/console/src/screens/transactions/views.js';

const AS_OF = '2027-01-02T20:30:00.000Z';
/** Of this machine, which can be anywhere. */
const local = (year: number, month: number, day: number, hour = 0, minute = 0) => new Date(year, month, day, hour, minute).toISOString();

it.each([
  ['2026-12-24', '2026-12-24T00:00:00.000Z'],
  ['2026-12-24 08:10', '2026-12-24T08:10:00.000Z'],
  ['2026-12-24T08:10:05', '2026-12-24T08:10:05.000Z'],
  ['12-24 08:10:05', '2026-12-24T08:10:05.000Z'],
  ['01-01 08:10:05', '2027-01-01T08:10:05.000Z'],
  ['08:10', '2027-01-02T08:10:00.000Z'],
  ['2026-12-24T08:10:00+01:00', '2026-12-24T08:10:00+01:00'],
  ['yesterday', 'yesterday'],
  ['24-12 08:10', '24-12 08:10'],
  ['2026-02-31', '2026-02-31'],
  ['25:10', '25:10'],
])('reads %s', (text, moment) => {
  expect(readMoment(text, 'utc', AS_OF)).toBe(moment);
});

it('reads and writes local times', () => {
  // A time later today is not that of last year, although it may be tomorrow in UTC.
  const [early, late] = [local(2026, 11, 24, 0, 5), local(2026, 11, 24, 23, 50)];
  for (const asOf of [early, late]) {
    expect(readMoment('12-24 00:05', 'local', asOf)).toBe(early);
    expect(readMoment('12-24 23:50', 'local', asOf)).toBe(late);
  }
  expect(readMoment('2026-12-24 08:10', 'local', AS_OF)).toBe(local(2026, 11, 24, 8, 10));
  expect(writeMoment(local(2026, 11, 24, 8, 10), 'local')).toBe('2026-12-24 08:10:00');
  const now = new Date(AS_OF);
  expect(beginOfDay(AS_OF, 'local')).toBe(local(now.getFullYear(), now.getMonth(), now.getDate()));
});

it('writes what the coordinator refuses as it was typed', () => {
  for (const text of ['12/24/2026', 'Dec 24', '24.12.2026', 'yesterday']) expect(writeMoment(text, 'utc')).toBe(text);
});

it('lists under "Finished today" what ended today, whenever it began', () => {
  const query = queryOf(new URLSearchParams('view=ended'), AS_OF, 'utc');
  expect(Object.fromEntries(query)).toEqual({ status: 'committed,aborted', endedFrom: '2027-01-02T00:00:00.000Z', order: 'newest' });
});
