/** Which of the sagas with one business key receives a signal. */
import { chooseSaga, type MatchingSaga } from './signals.js';

const kinds = {
  running: { status: 'active', lacksLock: false },
  waiting: { status: 'active', lacksLock: true },
  ended: { status: 'committed', lacksLock: false },
  rejected: { status: 'aborted', lacksLock: true },
} as const;

/** Returns the position of the chosen saga in a list that has the newest first. */
function choose(...listed: readonly (keyof typeof kinds)[]): number {
  const [newest, ...older] = listed.map((kind, index): MatchingSaga => ({ gid: String(index), ...kinds[kind] }));
  return Number(chooseSaga({ saga: 'shop.order', key: 'k' }, [newest!, ...older]).gid);
}

it('chooses the holder of a lock, whatever has queued or was rejected since', () => {
  expect([choose('waiting', 'waiting', 'running'), choose('rejected', 'running'), choose('running', 'waiting')]).toEqual([2, 1, 0]);
});

it('otherwise chooses the newest saga', () => {
  expect([choose('waiting', 'ended'), choose('ended', 'running'), choose('rejected', 'ended')]).toEqual([0, 0, 0]);
});

it('refuses to choose between two running sagas, or two waiters', () => {
  expect(() => choose('waiting', 'running', 'running')).toThrow('Several unfinished sagas');
  expect(() => choose('waiting', 'waiting')).toThrow('Several unfinished sagas');
});

it('chooses the successor to which the holder is handing its lock', () => {
  const chain = { first: 'first', previous: 'first', number: 2 };
  const sagas = [
    { gid: 'rival', ...kinds.waiting },
    { gid: 'second', chain, ...kinds.waiting },
    { gid: 'first', ...kinds.running },
  ] as const;
  expect(chooseSaga({ saga: 'shop.order', key: 'k' }, sagas).gid).toBe('second');
});
