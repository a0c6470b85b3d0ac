/**
 * `assent/participant/standalone` lets any Node.js service take part in global transactions (`docs/guides/standalone.md`). It loads neither Nest
 * nor TypeORM. `createParticipant` takes the service's own database client, and returns a participant that serves the coordinator's calls
 * through `fetch` or `listener`.
 */

export type { GroupedHandler } from '../../service/contract/grouped.js';
export * from '../shared/public.js';
export type { BranchHandler, StepDefinition, TccDefinition } from './branch-definitions.js';
export type { ParticipantLogger } from './logger.js';
export type { StandaloneOptions } from './options.js';
export { createParticipant, type Participant } from './participant.js';
