/** The `details` of a rejection: a small JSON value for programs, such as the quantity that is left. */
import { depthOf, harmfulContentIn, MAX_RESULT_DEPTH, memberTexts } from './json-text.js';

const MAX_DETAILS_CHARS = 4_096;

/** Says why the JSON text cannot be stored as the details of a rejection, or returns `null` if it can. */
export function problemWithDetails(text: string): string | null {
  if (text.length > MAX_DETAILS_CHARS) return `have ${text.length} characters, and the limit is ${MAX_DETAILS_CHARS}`;
  if (depthOf(text) > MAX_RESULT_DEPTH) return `are nested deeper than ${MAX_RESULT_DEPTH} levels`;
  const harm = harmfulContentIn(text);
  return harm === null ? null : `contain ${harm}`;
}

/** Takes the details from the JSON text of a rejection. Those that cannot be stored are left out, because the rejection holds anyway. */
export function detailsIn(rejection: string): { readonly details?: string } {
  const details = memberTexts(rejection).get('details');
  return details === undefined || problemWithDetails(details) !== null ? {} : { details };
}

/** The `details` member of a rejection, for spreading into another one. */
export function detailsOf<Details>({ details }: { readonly details?: Details | undefined }): { readonly details?: Details } {
  return details === undefined ? {} : { details };
}
