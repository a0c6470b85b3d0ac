/** The retry policies of a run: similar to the built-in ones, but about ten times faster. */
import { DEFAULT_SAGA_POLICY, type Policy } from '@assent/protocol';

const quick: Policy = {
  name: 'quick',
  version: 1,
  deadlineMs: 3_000,
  forwardTimeoutMs: 300,
  endTimeoutMs: 250,
  initialIntervalMs: 50,
  multiplier: 2,
  maxIntervalMs: 1_500,
  jitter: 0.2,
  forwardAttempts: 6,
  endAttempts: 100_000,
  onExhausted: 'abort',
  pollIntervalMs: 150,
  maxPendingMs: 60_000,
};

const parking: Policy = {
  ...quick,
  ...{ name: 'parking', forwardAttempts: 3, endAttempts: 6, onExhausted: 'park', maxPendingMs: 2_000 },
};

/** For transactions with an `Attendant`: nearly every failure parks. */
const touchy: Policy = { ...parking, name: 'touchy', deadlineMs: 5_000, forwardAttempts: 1, endAttempts: 1, maxPendingMs: 600 };

const endless: Policy = { ...quick, name: 'endless', deadlineMs: null, forwardAttempts: 100_000, onExhausted: 'park' };

/** The policies that starts and operators name. */
export const namedPolicies: readonly Policy[] = [
  quick,
  { ...quick, name: 'slow', deadlineMs: 6_000, forwardTimeoutMs: 1_000, endTimeoutMs: 700, forwardAttempts: 100_000 },
  { ...quick, name: 'hasty', forwardAttempts: 2 },
  endless,
  parking,
  touchy,
  { ...touchy, version: 2, deadlineMs: 4_000, forwardTimeoutMs: 600, endTimeoutMs: 450, forwardAttempts: 2, endAttempts: 2 },
];

export const policies: readonly Policy[] = [...namedPolicies, { ...endless, name: DEFAULT_SAGA_POLICY }];

/** The shortest delay after a failed attempt, in milliseconds. */
export const shortestRetryMs = quick.initialIntervalMs * (1 - quick.jitter);
