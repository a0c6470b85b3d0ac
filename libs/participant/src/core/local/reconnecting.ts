/** Repeats a step of a service's start that has lost its connection. A database that is down or unsuitable still fails the start at once. */

const MAX_ATTEMPTS = 3;
const MAX_CAUSES = 8;

export const LOST_SOCKET_CODES: readonly unknown[] = ['ECONNRESET', 'ECONNABORTED', 'EPIPE'];

/** Tells whether one error, without its causes, reports a lost connection. */
type IsLost = (error: { readonly code?: unknown; readonly message?: string }) => boolean;

const isSocketLost: IsLost = ({ code }) => LOST_SOCKET_CODES.includes(code);

/** `step` must be idempotent, because its last statement may have taken effect. The pool replaces the connection, so no pause is needed. */
export async function reconnecting<Result>(step: () => Promise<Result>, isLost = isSocketLost): Promise<Result> {
  for (let attempt = 1; ; attempt += 1) {
    try {
      return await step();
    } catch (error) {
      if (attempt >= MAX_ATTEMPTS || !isInCauses(error, isLost)) throw error;
    }
  }
}

function isInCauses(error: unknown, isLost: IsLost, depth = 0): boolean {
  if (typeof error !== 'object' || error === null || depth > MAX_CAUSES) return false;
  return isLost(error) || isInCauses((error as Partial<Error>).cause, isLost, depth + 1);
}
