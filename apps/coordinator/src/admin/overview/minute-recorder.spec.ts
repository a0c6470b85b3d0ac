import type { Engine } from '@assent/engine';
import type { ActivityTotals } from '@assent/observability';
import type { EngineHandle, Observers, StoreHandle } from '../../rest/handles.js';
import { RefusedWaits } from '../../rest/http/problems.js';
import { MINUTE_MS, reportIn, type StoredMinute } from '../participants/node-reports.js';
import type { ParticipantService } from '../participants/participant.service.js';
import { hourOf } from './hour.js';
import { MinuteRecorder } from './minute-recorder.js';

it('counts each transaction once if a node gets a new incarnation within a minute', async () => {
  const rows = new Map<string, StoredMinute>();
  const table = { write: async (row: StoredMinute) => void rows.set(`${row.node} ${row.atMs}`, row) };
  const store = {
    clock: { differenceMs: 0, nowMs: () => 0 },
    get: () => ({ outbox: { backlog: async () => ({ oldestAtMs: null }) } }),
    table: () => table,
  };
  let [incarnation, committed] = ['1', 5];
  const engine = {
    state: () => ({ ready: true, incarnation, callsInAir: 0 }),
    participants: () => ({ nowMs: MINUTE_MS + 1, states: [] }),
  };
  const none = { bounds: [], counts: [] };
  const totals = (): ActivityTotals => ({
    ...{ committed, aborted: new Map(), refused: 0, mixed: 0, integrityAlarms: 0, decided: none, flushes: none, calls: new Map() },
  });
  const recorder = new MinuteRecorder(
    store as unknown as StoreHandle,
    { current: engine as unknown as Engine } as EngineHandle,
    { reportsOf: () => [] } as unknown as ParticipantService,
    { metrics: { totals } } as unknown as Observers,
    { info: () => undefined, warn: () => undefined, error: () => undefined },
    new RefusedWaits(),
  );
  await recorder.round();
  committed = 8;
  await recorder.round();
  [incarnation, committed] = ['2', 9];
  await recorder.round();
  committed = 10;
  await recorder.round();
  expect(hourOf([...rows.values()].map(reportIn), MINUTE_MS).committed[0]).toBe(5);
});
