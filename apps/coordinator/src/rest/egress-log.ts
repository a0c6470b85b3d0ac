/**
 * Creates egress policies, which decide to which servers the coordinator may send requests, and logs what they refuse. These lines are
 * limited in length and number, because callers choose the URLs.
 */
import { EgressPolicy, OriginList } from '@assent/transport/rules';
import type { Configuration } from '../configuration/index.js';

/** Maximum log lines per minute. The first line of the next minute says how many were omitted. */
const MAX_LINES = 60;
const MINUTE_MS = 60_000;
/** Maximum length of a DNS name. */
const MAX_HOST_CHARS = 253;
const MAX_DETAIL_CHARS = 300;

interface WarningLog {
  warn(fields: object, message: string): void;
}

/** `subject` names the blocked requests in the log, such as `Branch call`. */
export function egressPolicy(
  { mode }: Pick<Configuration, 'mode'>,
  log: WarningLog,
  subject: string,
  allowed: readonly string[] | OriginList,
): EgressPolicy {
  const denied = egressLog(log, `${subject} blocked by the egress policy`, () => performance.now());
  const origins = allowed instanceof OriginList ? { allowedOrigins: [], originList: allowed } : { allowedOrigins: allowed };
  return new EgressPolicy({ allowLoopback: mode === 'development', ...origins, onDenied: denied });
}

/** Returns the callback by which an egress policy logs refusals with this message. */
export function egressLog(log: WarningLog, message: string, monotonicMs: () => number): (host: string, detail: string) => void {
  const warn = limitedWarnings(log, message, monotonicMs);
  return (host, detail) => warn({ code: 'egress_denied', host: host.slice(0, MAX_HOST_CHARS), detail: detail.slice(0, MAX_DETAIL_CHARS) });
}

/** Returns a function that logs this message with the given fields, but not more often than `MAX_LINES` times a minute. */
export function limitedWarnings(log: WarningLog, message: string, monotonicMs = () => performance.now()): (fields: object) => void {
  let startedMs = Number.NEGATIVE_INFINITY;
  let lines = 0;
  let omitted = 0;
  return (fields) => {
    const nowMs = monotonicMs();
    if (nowMs - startedMs >= MINUTE_MS) {
      startedMs = nowMs;
      lines = 0;
    }
    lines += 1;
    if (lines > MAX_LINES) {
      omitted += 1;
      return;
    }
    log.warn({ ...fields, ...(omitted > 0 && { omitted }) }, message);
    omitted = 0;
  };
}
