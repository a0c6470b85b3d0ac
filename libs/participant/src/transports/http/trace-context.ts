/**
 * Continues the trace of a call that came in a batch. For a single call, the application's HTTP instrumentation does that with the header
 * `traceparent`. The library does not depend on OpenTelemetry, so it uses what the application's SDK has registered globally.
 */

interface Registered {
  readonly context?: { active(): unknown; with<T>(context: unknown, run: () => T): T };
  readonly propagation?: { extract(context: unknown, carrier: Carrier, getter: typeof headerGetter): unknown };
}

type Carrier = Readonly<Record<string, string>>;

/** All copies of version 1 of `@opentelemetry/api` share their state under this key. */
const API = Symbol.for('opentelemetry.js.api.1');
const headerGetter = { keys: (carrier: Carrier) => Object.keys(carrier), get: (carrier: Carrier, name: string) => carrier[name] };

/** Calls `run` so that the spans that it starts become children of `traceparent`. */
export function inTraceOf<T>(traceparent: string | undefined, run: () => T): T {
  const { context, propagation } = (globalThis as { [API]?: Registered })[API] ?? {};
  if (traceparent === undefined || context === undefined || propagation === undefined) return run();
  return context.with(propagation.extract(context.active(), { traceparent }, headerGetter), run);
}
