/** Imports files of this library that need optional packages, and says what to install if they are missing. */

/** Needed for branches over NATS, and for publishing and consuming events. */
export const natsPackages = ['@nats-io/transport-node', '@nats-io/jetstream'];

const MISSING: readonly unknown[] = ['ERR_MODULE_NOT_FOUND', 'MODULE_NOT_FOUND'];

/** Runs the dynamic import `load`. If one of the `packages` is not installed, throws an error that says that `purpose` needs it. */
export async function loadWith<T>(packages: readonly string[], purpose: string, load: () => Promise<T>): Promise<T> {
  try {
    return await load();
  } catch (error) {
    if (!isMissing(error, packages)) throw error;
    throw new Error(`${purpose} needs packages that are not installed. Run: npm install ${packages.join(' ')}`, { cause: error });
  }
}

/** True if the import failed because one of the packages is not installed. */
export function isMissing(error: unknown, packages: readonly string[]): boolean {
  const { code, message } = error as { readonly code?: unknown; readonly message?: string };
  return MISSING.includes(code) && packages.some((name) => message?.includes(name) === true);
}

/** A stand-in for prom-client's `Registry` in public types, so that applications without prom-client still compile. */
export interface MetricRegistry {
  registerMetric(metric: never): void;
}
