/** Writes the library's log lines to the logger of the application. */
import type { Log, LogMessage } from '../../service/ports.js';

/** A logger such as `console`, pino or winston. The library passes one string to each call. */
export interface ParticipantLogger {
  info(message: string): void;
  warn(message: string): void;
  error(message: string): void;
}

export function logTo(logger: ParticipantLogger): Log {
  return {
    log: (message) => logger.info(message),
    warn: (message) => logger.warn(lineOf(message)),
    error: (message, stack) => logger.error(stack === undefined ? lineOf(message) : `${lineOf(message)}\n${stack}`),
  };
}

/** Appends the fields of a call as `name=value`, so that the lines of one transaction can be found by gid or trace. */
function lineOf(entry: LogMessage): string {
  if (typeof entry === 'string') return entry;
  const { message, ...fields } = entry;
  return [message, ...Object.entries(fields).map(([name, value]) => `${name}=${value}`)].join(' ');
}
