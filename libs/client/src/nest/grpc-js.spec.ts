/** A version of grpc-js whose calls have changed. The suites in test/propagation run the real one. */

import { EventEmitter } from 'node:events';
import { captureWarnings } from '../../../../test/support/warnings.js';
import { editStatus, type ServerCall } from './grpc-js.js';

captureWarnings('PropagationError');

it('refuses a call whose trailers are out of reach', () => {
  expect(() => editStatus(new EventEmitter() as ServerCall, (status) => status)).toThrow(/lacks call\.sendStatus/);
});
