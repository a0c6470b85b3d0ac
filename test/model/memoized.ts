/**
 * Remembers the results of a state machine, which is pure. Most worlds differ only outside the coordinator, so they then share their
 * states, together with the keys and images that were computed for them.
 */
import type { Transaction } from '@assent/protocol';
import type { Machine } from './world.js';

export function memoized(machine: Machine): Machine {
  const steps = new Map<Transaction, Map<string, ReturnType<Machine['step']>>>();
  const plans = new Map<number, Map<Transaction | null, Map<Transaction, ReturnType<Machine['planFor']>>>>();
  return {
    ...machine,
    step: (tx, event) => once(within(steps, tx), JSON.stringify(event), () => machine.step(tx, event)),
    planFor: (tx, durable, nowMs) => once(within(within(plans, nowMs), durable), tx, () => machine.planFor(tx, durable, nowMs)),
  };
}

function within<Outer, Key, Value>(known: Map<Outer, Map<Key, Value>>, key: Outer): Map<Key, Value> {
  return once(known, key, () => new Map<Key, Value>());
}

function once<Key, Value>(known: Map<Key, Value>, key: Key, compute: () => Value): Value {
  const value = known.get(key) ?? compute();
  known.set(key, value);
  return value;
}
