/** Words the lines of a transaction's history. */

/** Shortens the coordinator's sentence about a requested abort, whose code says no more than the words before it. */
export function withoutRequestCode(sentence: string): string {
  return sentence.replace(/^(decided: abort \([a-z ]+): aborted_by_request(?=[:)])/, '$1');
}
