/** Sends a change whose only parameter is the reason that the user has typed in the confirmation dialog. Then the dialog closes. */
import { request } from '../data/server.js';
import type { Change } from './confirm.js';
import { fieldText } from './field-text.js';

/** Returns a `send` function that removes or retires a setting, unless it differs from `expected`, which the dialog has shown. */
export function sendRemoval(path: string, expected: object): Change['send'] {
  return async (values) => {
    await request(path, { body: { expected, reason: fieldText(values, 'reason') } });
    return null;
  };
}

/** Returns a `send` function that posts the reason to `path`. `field` is the name under which the endpoint expects it. */
export function sendReason(path: string, field: 'reason' | 'comment' = 'reason'): Change['send'] {
  return async (values) => {
    await request(path, { body: { [field]: fieldText(values, 'reason') } });
    return null;
  };
}
