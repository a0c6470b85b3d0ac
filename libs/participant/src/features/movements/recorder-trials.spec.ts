/** Which calls have a trial of their recorder together, and in which order. `locked-recorders.system.spec.ts` has real locks. */

import { until } from '../../../../../test/support/until.js';
import { Latch } from '../../../test/support/latch.js';
import type { LocalTransactions } from '../../databases/typeorm/local-transactions.js';
import type { MovingCall } from './movements.js';
import { RecorderTrials } from './recorder-trials.js';

const lockWait = new Error('the row is locked');
let number = 0;
const callFor = (sku: string): MovingCall => {
  number += 1;
  const cause = { gid: `g${number}`, branch: 'b', op: 'try', contract: 'shop.reserve', payload: { sku, quantity: 1 } };
  return { cause, changes: new Map(), isForward: true };
};
const skuOf = ({ cause }: MovingCall) => (cause.payload as { readonly sku: string }).sku;

describe('the trials of recorders', () => {
  let trials: RecorderTrials;
  /** The SKUs of each trial. */
  let seen: string[];
  let locked: Set<string>;
  let pause: Promise<void>;

  beforeEach(() => {
    seen = [];
    locked = new Set(['cup']);
    pause = Promise.resolve();
    const record = async (calls: readonly MovingCall[]) => {
      seen.push(calls.map(skuOf).join(' '));
      await pause;
      if (calls.some((call) => locked.has(skuOf(call)))) throw lockWait;
    };
    const unit = (work: (manager: object) => Promise<{ value: unknown }>) => work({});
    const dialect = { limited: () => ({}), kindOf: (error: unknown) => (error === lockWait ? 'lock_wait' : 'other') };
    const transactions = { dialect, within: () => ({ unit }) } as unknown as LocalTransactions;
    trials = new RecorderTrials({ isRecorded: () => true, record }, transactions);
  });
  const endsOf = (...skus: string[]) => {
    trials.begin();
    return Promise.all(skus.map((sku) => trials.endOf(callFor(sku))));
  };

  it('are needed only after a recorder has waited', () => {
    expect(trials.isNeededFor(callFor('tea'))).toBe(false);
    trials.begin();
    expect(trials.isNeededFor(callFor('tea'))).toBe(true);
  });

  it('are shared by calls that resemble free ones, until one of these is locked', async () => {
    expect(await endsOf('tea', 'cup')).toEqual(['free', 'locked']);
    const goOn = new Latch();
    pause = goOn.opened;
    const ends = endsOf('pot', 'pot', 'pot', 'tea', 'tea', 'tea');
    goOn.open();
    expect(new Set(await ends)).toEqual(new Set(['free']));
    expect(seen.slice(2)).toEqual(['pot', 'pot', 'pot', 'tea tea tea']);
    locked.add('tea');
    seen = [];
    expect(new Set(await endsOf('pot', 'pot', 'pot', 'tea', 'pot'))).toEqual(new Set(['free', 'locked']));
    expect(seen).toEqual(['pot', 'pot', 'pot', 'tea pot', 'tea', 'pot']);
  });

  it('of calls that resemble locked ones come last', async () => {
    expect(await endsOf('tea', 'cup')).toEqual(['free', 'locked']);
    const goOn = new Latch();
    pause = goOn.opened;
    const ends = endsOf('a', 'b', 'c', 'cup', 'cup', 'd');
    goOn.open();
    expect(await ends).toEqual(['free', 'free', 'free', 'locked', 'locked', 'free']);
    expect(seen.slice(2)).toEqual(['a', 'b', 'c', 'd', 'cup', 'cup']);
  });

  it('that have found a lock are repeated when their call comes again', async () => {
    const [call, other] = [callFor('cup'), callFor('cup')];
    expect(await Promise.all([trials.endOf(call), trials.endOf(other)])).toEqual(['locked', 'locked']);
    expect(await trials.endOf(call)).toBe('locked');
    locked.clear();
    await until('the first is free', async () => (await trials.endOf(call)) === 'free');
    expect(await trials.endOf(other)).toBe('free');
  });
});
