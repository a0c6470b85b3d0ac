/** Builds the list filter for a cause: a group of transactions that wait for the same reason, such as "payment does not respond". */
import type { Cause } from './types.js';

/**
 * Returns the query parameters that select the cause's transactions, in `GET /v1/transactions` or in a bulk job. The field `cause` is the
 * last error code, such as `http_500`.
 */
export function causeFilter({
  kind,
  participant,
  code,
  op,
  cause,
  errorCode,
  function: saga = '',
  step = '',
}: Cause): Readonly<Record<string, string>> {
  const all = { attention: kind, participant, code, op: op ?? '', cause: errorCode ?? cause ?? '', function: saga, step };
  return Object.fromEntries(Object.entries(all).filter(([, value]) => value !== ''));
}

/** Returns the URL of the Transactions screen, filtered by this cause. */
export const linkToTransactions = (cause: Cause) => `/transactions?${new URLSearchParams(causeFilter(cause)).toString()}`;
