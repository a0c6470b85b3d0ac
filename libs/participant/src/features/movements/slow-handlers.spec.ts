/** Trials protect a grouped handler against a locked row, so they stop only if they would hold up many slow calls. */
import { setImmediate as nextTurn } from 'node:timers/promises';
import { until } from '../../../../../test/support/until.js';
import { WorkTooLongError } from '../../core/local/index.js';
import type { MovingCall } from './movements.js';
import { PATIENCE_MS, RecorderTrials } from './recorder-trials.js';

const slowDatabase = {
  dialect: { limited: (limitMs: number) => limitMs, kindOf: () => 'other' },
  within: (limitMs: number) => ({
    async unit() {
      await nextTurn();
      if (limitMs <= PATIENCE_MS.handler) throw new WorkTooLongError(limitMs);
    },
  }),
};

const callOf = (gid: string) => ({ cause: { gid, branch: 'a', op: 'try', payload: {} }, changes: new Map() }) as unknown as MovingCall;

afterEach(() => jest.restoreAllMocks());

it.each([
  ['one slow call', ['a'], ['a'], true],
  ['slow calls one after another', [], ['a', 'b', 'c', 'd'], true],
  ['one slow call among blocked ones', ['a', 'b', 'c', 'd'], ['a'], true],
  ['two slow calls among blocked ones', ['a', 'b', 'c', 'd'], ['a', 'b'], false],
])('decides whether trials go on after %s', async (_, gids, rechecked, isNeeded) => {
  jest.spyOn(performance, 'now').mockReturnValue(1);
  const trials = new RecorderTrials({ isRecorded: () => true, record: async () => undefined }, slowDatabase as never, 'handler');
  trials.begin();
  await Promise.all(gids.map((gid) => trials.endOf(callOf(gid))));
  for (const gid of rechecked) await until(`${gid} is known to be slow`, async () => (await trials.endOf(callOf(gid))) === 'alone');
  expect(trials.isNeededFor(callOf('next'))).toBe(isNeeded);
});

it.each(['handler', 'movements'] as const)('runs a slow call of %s alone, however late its retry is', async (kind) => {
  const clock = jest.spyOn(performance, 'now').mockReturnValue(1);
  const trials = new RecorderTrials({ isRecorded: () => true, record: async () => undefined }, slowDatabase as never, kind);
  trials.begin();
  await until('the call is known to be slow', async () => (await trials.endOf(callOf('a'))) === 'alone');
  clock.mockReturnValue(60_000);
  trials.begin();
  expect(await trials.endOf(callOf('a'))).toBe('alone');
  expect(await trials.endOf(callOf('b'))).toBe('locked');
});
