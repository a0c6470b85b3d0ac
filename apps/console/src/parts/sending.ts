/** What every form does when it sends: one request at a time, and the same idempotency key until the outcome is known. */
import { type MouseEvent, useRef, useState } from 'react';
import { ServerProblem } from '../data/server.js';

export function useSending() {
  const [isSending, setSending] = useState(false);
  const [error, setError] = useState<Error | null>(null);
  // The state would lag behind if two events arrive before the next rendering.
  const isBusy = useRef(false);
  const idempotencyKey = useRef(newIdempotencyKey());
  /** Runs `work` unless an earlier one is still running, and puts its error into `error`. */
  const send = async (work: (idempotencyKey: string) => Promise<void>) => {
    if (isBusy.current) return;
    isBusy.current = true;
    setSending(true);
    setError(null);
    try {
      await work(idempotencyKey.current);
      idempotencyKey.current = newIdempotencyKey();
    } catch (failure) {
      setError(failure as Error);
      // The user will change a value, and the coordinator rejects a key that is reused with other values.
      if (isRefusal(failure)) idempotencyKey.current = newIdempotencyKey();
    }
    isBusy.current = false;
    setSending(false);
  };
  return { isSending, error, setError, send };
}

/** For `onClickCapture`. A fast response arrives before the second click, which would then send again, or close the result unread. */
export function ignoreSecondClick(event: MouseEvent): void {
  if (event.detail < 2 || (event.target as Element).closest('button') === null) return;
  event.preventDefault();
  event.stopPropagation();
}

/** True if the coordinator definitely rejected the change. False if the change may have happened, or may still happen. */
function isRefusal(error: unknown): boolean {
  return error instanceof ServerProblem && error.status < 500 && error.code !== 'idempotency_in_progress';
}

/** Returns 128 random bits. `crypto.randomUUID` is not used, because browsers provide it only on HTTPS and localhost. */
function newIdempotencyKey(): string {
  return [...crypto.getRandomValues(new Uint8Array(16))].map((byte) => byte.toString(16).padStart(2, '0')).join('');
}
