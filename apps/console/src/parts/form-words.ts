/** Translates a refusal of the REST API, which names JSON fields and counts milliseconds, into the labels and units of a form. */
import { ServerProblem } from '../data/server.js';
import { formatPeriod } from './period.js';

/** What a form says instead of the API's advice for programs. */
const ADVICE: Readonly<Record<string, (detail: string) => string>> = {
  setting_differs: (detail) => `${detail} Nothing was saved. Close the dialog to see its present state.`,
  idempotency_conflict: () => 'Your first attempt has arrived, with the values that it had then. Close the dialog to see its result.',
};

/** A field is found if it has the same name as in the request. */
export function inFormWords(error: Error, form: HTMLFormElement | null): Error {
  if (!(error instanceof ServerProblem)) return error;
  const { status, code, title, detail, pointer } = error;
  const advice = ADVICE[code]?.(detail);
  if (advice !== undefined) return new ServerProblem(status, code, title, advice);
  const name = pointer.replace(/^\/(?:parameters\/)?([^/]*).*/, '$1').replace(/^comment$/, 'reason');
  const label = labelOf(form?.querySelector<HTMLInputElement>(`[name="${CSS.escape(name)}"]`));
  if (label === undefined) return error;
  const words = detail.replace(`"${pointer}"`, 'It').replace('<=', 'at most').replace('>=', 'at least');
  return new ServerProblem(status, code, label, name.endsWith('Ms') ? withPeriods(words) : words);
}

function labelOf(field: HTMLInputElement | null | undefined): string | undefined {
  return field?.ariaLabel ?? field?.closest('.field')?.firstChild?.textContent ?? undefined;
}

/** Converts the limits of a schema, which have no unit, and the milliseconds in other messages. */
function withPeriods(words: string): string {
  return words.replaceAll(/(?<=at most |at least )\d+|\d+ ms\b/g, (ms) => formatPeriod(Number.parseInt(ms, 10)));
}
