/**
 * Runs saga functions (docs/code-sagas.md). `replay` answers the coordinator's `next` call, and `findInlineStep` prepares its `run` and
 * `undo` calls. Both start a `Run`, which gives the function the recorded outcomes and collects the entries that it requests next.
 */
export type { Jsonified } from '@assent/context';
export { forbiddenIn, type SagaAnswer } from './answer.js';
export type {
  ChildOptions,
  CodeStepOptions,
  InlineCall,
  InlineOptions,
  RaceOptions,
  RaceResult,
  SagaContext,
  SagaFunction,
  StepLimits,
  ValueOptions,
} from './context.js';
export { type ContinuedAnswer, continuedBody, invitationIn, withContinuation } from './continuation.js';
export { SagaChangedError, StepFailedError, StepRefusedError } from './errors.js';
export { type PayloadSchema, readHistory, type SagaCall, type SagaHistory } from './history.js';
export { findInlineStep, type InlineOp, isInlineOp } from './inline.js';
export { type SagaOptions, sagaOptionsIn } from './options.js';
export { isInSagaFunction } from './promise-watcher.js';
export { checkHistory, replay } from './replay.js';
