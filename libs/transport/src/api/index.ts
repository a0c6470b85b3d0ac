/**
 * `@assent/transport/api`: the part of the REST API that needs no web framework, which is the validation of initiators' requests, the JSON
 * of responses and the error catalogue. The coordinator and the test coordinators share it, so a test rejects what production rejects.
 */
export * from './begin.js';
export * from './commands.js';
export * from './definition.js';
export * from './error-entry.js';
export * from './errors.js';
export * from './json-body.js';
export * from './responses.js';
export * from './schemas.js';
export * from './signals.js';
export * from './validation.js';
