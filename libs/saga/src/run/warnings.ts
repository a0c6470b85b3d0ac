/** The warnings that concern a function and not one saga. Each is logged once per function and process. */
import { MAX_BRANCHES, MAX_HISTORY_BYTES } from '@assent/protocol';
import { isBookkeeping } from '../read/entries.js';
import type { SagaCall, SagaHistory } from '../read/history.js';

const WARNED_SHARE = 0.75;
const logged = new WeakMap<object, Set<string>>();

export function warnOnce(code: object, { warn }: SagaCall, topic: string, message: string): void {
  const topics = logged.get(code) ?? new Set();
  if (warn === undefined || topics.has(topic)) return;
  logged.set(code, topics.add(topic));
  warn(message);
}

export function warnAboutHistory(code: object, history: SagaHistory, call: SagaCall): void {
  const { steps, open = {}, maxEntries = MAX_BRANCHES, source } = history;
  const entries = [...Object.keys(steps), ...Object.keys(open)].filter((id) => !isBookkeeping(id)).length;
  const advice = 'Use saga.continueWith or child sagas before it reaches the limit';
  if (entries >= maxEntries * WARNED_SHARE)
    warnOnce(code, call, 'entries', `a saga has used ${entries} of its ${maxEntries} entries. ${advice}`);
  if (source === undefined) return;
  if (source.bytes >= MAX_HISTORY_BYTES * WARNED_SHARE)
    warnOnce(code, call, 'bytes', `a saga has used three quarters of the 1 MiB for its history. ${advice}`);
  if (source.isRounded)
    warnOnce(code, call, 'decimals', `a decimal was rounded to a JavaScript number. The option decimals: 'strings' keeps all its digits`);
}
