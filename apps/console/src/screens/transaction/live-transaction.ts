/** Polls a transaction with its timeline. They come from two requests, and the page must not mix two states. */
import type { UseQueryResult } from '@tanstack/react-query';
import { useRef } from 'react';
import { useLive } from '../../data/live.js';
import { useReloadOn } from '../../data/reload.js';
import type { Timeline, Transaction } from '../../data/types.js';

/** How often the panels of a finished transaction are polled, for what changes without its version, such as findings. */
const FINISHED_POLL_MS = 10_000;

interface LiveTransaction {
  readonly transaction: UseQueryResult<Transaction>;
  readonly timeline: UseQueryResult<Timeline>;
  /** The polling interval for further panels. Those whose path contains the gid are also reloaded when the version changes. */
  readonly panelsEveryMs: number;
}

export function useTransaction(gid: string, everyMs: number): LiveTransaction {
  const path = `v1/transactions/${encodeURIComponent(gid)}`;
  const shown = useRef<Omit<LiveTransaction, 'panelsEveryMs'>>(undefined);
  const hasFinished = Boolean(shown.current?.transaction.data?.finishedAt && shown.current.timeline.data);
  const panelsEveryMs = hasFinished ? FINISHED_POLL_MS : everyMs;
  const transaction = useLive<Transaction>(path, everyMs);
  const timeline = useLive<Timeline>(`${path}/timeline`, panelsEveryMs);
  useReloadOn(transaction.data?.version, [`${path}/`, `gid=${gid}`]);
  // While one response is ahead of the other, the last pair that agreed stays on the page.
  const isTorn = transaction.isSuccess && timeline.isSuccess && transaction.data.status !== timeline.data.status;
  if (!isTorn || shown.current === undefined) shown.current = { transaction, timeline };
  return { ...shown.current, panelsEveryMs };
}
