/**
 * The wire format of a shared request, which carries several commands of one client. Its response has the lines of a batch (`batch.ts`),
 * and a node offers it with the same header.
 */

export const SHARED_PATH = '/v1/commands';
export const sharedCommandNames = ['begin', 'register', 'submit'] as const;
/** No command of a shared request waits longer for an outcome, because a proxy may hold back all lines until the response ends. */
export const SHARED_WAIT_MS = 1_000;
/** The response ends after this time, even if some commands have no line. */
export const SHARED_RESPONSE_MS = 1_250;
/** The size limit of the body in a line. */
export const MAX_SHARED_ANSWER_BYTES = 65_536;

/** One command, with the parts of the request that it replaces. */
export interface SharedCommand {
  readonly name: (typeof sharedCommandNames)[number];
  /** The gid of the path, which `begin` does not have. */
  readonly gid?: string | undefined;
  readonly headers?: Readonly<Record<string, string>> | undefined;
  /** JSON text, so that an invalid body fails only its own command. */
  readonly body: string;
}
