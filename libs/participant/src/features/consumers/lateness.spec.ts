/** When an event counts as skipped, passed or restored, and which letters a skip would pass. */
import { aLetter, anEvent, NOW_MS } from '../../../test/support/consumed-events.js';
import { DAY_MS, keyOf, PAID } from '../../../test/support/event-stage.js';
import { isPassedBy, isSkippedWith, lateCauses, revealsRestore } from './lateness.js';
import type { DeadLetter } from './letter-rows.js';
import { PassedLetters } from './passed-letters.js';

const mark = (seq: number, laterMs = 0, markedAtMs = 0) => ({ ...anEvent(seq, { atMs: NOW_MS + laterMs }), markedAtMs });

describe('event 9, which follows event 5 on its topic and event 7 on another', () => {
  const event = anEvent(9, { after: [anEvent(7, { topic: PAID }), anEvent(5)] });

  it.each([
    [9, 0, true],
    [8, 0, false],
    [10, -30_000, true],
    [10, -30_001, false],
  ])('is given up with event %d from %d ms later: %s', (seq, laterMs, expected) => {
    expect(isSkippedWith(event, mark(seq, laterMs))).toBe(expected);
  });

  it.each([
    [10, 30_000, false],
    [10, 30_001, true],
    [5, 30_001, true],
    [4, 3_600_000, false],
    [4, 3_600_001, true],
  ])('is passed by event %d from %d ms later: %s', (seq, laterMs, expected) => {
    expect(isPassedBy(event, 0, mark(seq, laterMs))).toBe(expected);
  });

  it('is passed by a younger event with a lower number that was handled well after its own arrival', () => {
    expect(isPassedBy(event, 0, mark(4, 60_000, 30_000))).toBe(false);
    expect(isPassedBy(event, 0, mark(4, 60_000, 30_001))).toBe(true);
  });

  it.each([
    [5, 0, false],
    [6, 0, true],
    [6, -1, false],
    [9, 0, false],
    [9, 1, true],
  ])('reveals a restore after event %d from %d ms later: %s', (seq, laterMs, expected) => {
    expect(revealsRestore(event, mark(seq, laterMs))).toBe(expected);
  });
});

it('an event is neither skipped with nor passed by a predecessor that it names', () => {
  const named = mark(10, 60_000);
  const event = anEvent(9, { after: [anEvent(1, { topic: PAID }), named] });
  expect(isSkippedWith(event, named)).toBe(false);
  expect(isPassedBy(event, 0, named)).toBe(false);
});

it('an event without links can be skipped, but is never passed and reveals no restore', () => {
  const event = anEvent(9, { after: undefined });
  expect(isSkippedWith(event, mark(10))).toBe(true);
  expect(isPassedBy(event, 0, mark(10, 60_000))).toBe(false);
  expect(revealsRestore(event, mark(10))).toBe(false);
});

it('a key that begins anew reveals a restore, unless it was silent for 30 days', () => {
  expect(revealsRestore(anEvent(9), mark(1, 1 - 30 * DAY_MS))).toBe(true);
  expect(revealsRestore(anEvent(9), mark(1, -30 * DAY_MS))).toBe(false);
});

describe('a skip of event 5', () => {
  const gaps = [
    { consumer: 'placed', event: anEvent(5), letter: null },
    { consumer: 'paid', event: anEvent(6, { topic: PAID }), letter: null },
  ];
  const behind = (seq: number, awaited: number) => aLetter(anEvent(seq), { awaits: keyOf(anEvent(awaited)) });
  const held = behind(7, 5);
  const among = (...letters: DeadLetter[]) => new PassedLetters({ scan: () => letters } as never, () => ['shop.unhandled']);

  it.each([
    ['an earlier failed event', aLetter(anEvent(2, { after: [anEvent(1)] }))],
    ['an earlier event without links', aLetter(anEvent(2, { after: undefined }))],
    ['an earlier event without a handler', aLetter(anEvent(2), { consumer: 'shop.unhandled' })],
  ])('would pass %s', async (_, letter) => {
    expect(await among(aLetter(anEvent(3)), letter, held).bySkip(held, gaps)).toMatchObject({ id: letter.id });
    expect(await among(letter, aLetter(anEvent(8)), held).bySkips('placed', async () => gaps)).toMatchObject({ id: letter.id });
  });

  it.each([
    ['a later event', aLetter(anEvent(8))],
    ['another key', aLetter(anEvent(2, { key: 'other' }))],
    ['another publisher', aLetter(anEvent(2, { service: 'other' }))],
    ['another consumer', aLetter(anEvent(2), { consumer: 'other' })],
    ['an event that has committed later', aLetter(anEvent(2, { after: [anEvent(1, { topic: PAID }), anEvent(7)] }))],
    ['an event that is already late', aLetter(anEvent(2), { cause: lateCauses.passed })],
    ['a message that is not an event', aLetter(anEvent(2), { body: 'text' })],
    ['an event that is held behind the freed one', behind(2, 7)],
  ])('does not concern %s', async (_, letter) => {
    expect(await among(letter, held).bySkip(held, gaps)).toBeUndefined();
    expect(await among(letter, held).bySkips('placed', async () => gaps)).toBeUndefined();
  });

  it('passes neither the freed event nor the chain behind it, even if their numbers are lower', async () => {
    expect(await among(behind(1, 5), behind(3, 2), behind(2, 1)).bySkip(behind(1, 5), gaps)).toBeUndefined();
  });
});
