/** Writes the library's log lines to the logger of the application. */
import { type Log, lineOf } from '../../service/ports.js';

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
