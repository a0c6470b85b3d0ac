/** Writes and reads the `traceparent` header of W3C Trace Context. */
import type { SpanContext } from '@opentelemetry/api';
import { TraceFlags } from '@opentelemetry/api';
import { parseTraceParent } from '@opentelemetry/core';

/** The span named by a `traceparent`, as a remote parent; `undefined` if invalid. */
export function parentIn(traceparent: string | undefined): SpanContext | undefined {
  const parsed = traceparent === undefined ? null : parseTraceParent(traceparent);
  return parsed === null ? undefined : { ...parsed, isRemote: true };
}

/** Writes a `traceparent` of version 00. */
export function formatTrace(traceId: string, spanId: string, flags: number): string {
  return `00-${traceId}-${spanId}-${(flags & TraceFlags.SAMPLED) !== 0 ? '01' : '00'}`;
}
