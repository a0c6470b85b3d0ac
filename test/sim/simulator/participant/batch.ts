/**
 * The function of a saga that collects items until a signal or a timer closes the batch. Meanwhile an agent runs one step after the other,
 * none of which has a compensation, and the step that is running at the end is abandoned.
 */
import type { Outcome } from '@assent/protocol';

export interface BatchPlan {
  readonly mood: 'collects';
  readonly timerMs: number;
  readonly step: object;
}

export interface BatchResult {
  readonly endedBy: string;
  readonly items: number;
}

export interface BatchHistory {
  readonly payload: BatchPlan;
  readonly journal: readonly string[];
  readonly steps: Readonly<Record<string, object | undefined>>;
  readonly open: Readonly<Record<string, object | undefined>>;
  readonly earlier?: Readonly<Record<string, readonly string[] | undefined>>;
  readonly offers?: readonly string[];
}

export const [ITEM, CLOSE, TIMER, LOST] = ['item', 'close', 'timer', '_lost.'];
const MAX_AGENT_STEPS = 12;

export function collect(history: BatchHistory): Outcome {
  return { kind: 'pending', named: JSON.stringify({ steps: {}, wait: 'any', rules: 2, ...responseTo(history) }) };
}

function responseTo(history: BatchHistory): object {
  const { payload: plan, journal, steps, open, earlier } = history;
  const isNew = (id: string) => (steps[id] ?? open[id]) === undefined;
  let [items, turns] = [0, 0];
  for (const id of journal) {
    const wait = `${ITEM}${items}`;
    if (isNew(wait) && earlier?.[id]?.includes(ITEM)) return { before: id, steps: { [wait]: { signal: ITEM } } };
    if (id === CLOSE || id === TIMER) return endOf(history, { endedBy: id, items });
    if (id === wait) items += 1;
    else turns += 1;
  }
  const wanted = {
    [`${ITEM}${items}`]: { signal: ITEM },
    [CLOSE]: { signal: CLOSE },
    [TIMER]: { sleepMs: plan.timerMs },
    ...(turns < MAX_AGENT_STEPS && { [`agent${turns}`]: { ...plan.step, compensate: 'none' } }),
  };
  return { steps: Object.fromEntries(Object.entries(wanted).filter(([id]) => isNew(id))) };
}

function endOf({ open, offers }: BatchHistory, result: BatchResult): object {
  const ids = Object.keys(open);
  const running = ids.find((id) => id.startsWith('agent'));
  const close = ids.filter((id) => id !== running && !id.startsWith(LOST));
  if (running !== undefined && offers?.includes('abandon')) return { close, steps: { [LOST + running]: { undo: running, loser: true } } };
  return ids.length > 0 ? { close } : { end: { result } };
}
