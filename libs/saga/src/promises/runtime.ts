/** Finds out whether the JavaScript runtime has V8's promise hooks. Bun and Deno offer `node:v8` without them. */
import * as v8 from 'node:v8';

let isAvailable: boolean | undefined;

export function hasPromiseHooks(): boolean {
  isAvailable ??= reportsPromises();
  return isAvailable;
}

function reportsPromises(): boolean {
  let reported = 0;
  try {
    const remove = v8.promiseHooks.createHook({ init: () => (reported += 1) }) as () => void;
    void Promise.resolve();
    remove();
  } catch {
    return false;
  }
  return reported > 0;
}

/** Returns a warning if this runtime cannot check saga functions. */
export function missingHooksWarning(): string | undefined {
  if (hasPromiseHooks()) return undefined;
  const { bun, deno } = process.versions;
  const runtime = (bun && `Bun ${bun}`) ?? (deno && `Deno ${deno}`) ?? 'This runtime';
  return `${runtime} lacks V8's promise hooks, so a rejected step that is not awaited yet can end the process or let its saga commit, and the library notices neither the losers of a Promise.race nor which signals were read. Run saga functions on Node.js`;
}
