/** Where the chart of a transaction draws calls whose times the coordinator knows only roughly. */
import type { TimelineEntry } from '../../apps/console/src/data/types.js';
import { drawnCalls } from '../../apps/console/src/screens/transaction/calls.js';

const begunMs = 1_795_313_613_000;
const entry = (kind: TimelineEntry['kind'], afterMs: number): TimelineEntry => ({
  ...{ at: new Date(begunMs + afterMs).toISOString(), kind, words: '' },
  ...(kind === 'call' && { durationMs: null }),
});

it('draws the calls of a commit that an outage delayed shortly before its end', () => {
  const entries = [entry('accepted', 0), entry('call', 60_150), entry('decided', 60_150), entry('call', 60_200), entry('finished', 60_200)];
  const spans = drawnCalls(entries, 'tcc').map(({ fromMs, toMs }) => [fromMs - begunMs, toMs - begunMs]);
  expect(spans).toEqual([
    [59_900, 60_150],
    [60_150, 60_200],
  ]);
});
