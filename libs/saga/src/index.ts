/**
 * Runs saga functions (docs/code-sagas.md). `replay` answers the coordinator's `next` call, and `findInlineStep` prepares its `run` and
 * `undo` calls. Both start a `Run`, which gives the function the recorded outcomes and collects the entries that it requests next.
 */
export { forbiddenIn, type SagaAnswer } from './answer.js';
export {
  type CodeStepOptions,
  type InlineCall,
  type InlineOptions,
  type Jsonified,
  SagaChangedError,
  type SagaContext,
  type SagaFunction,
  StepFailedError,
  type StepLimits,
  StepRefusedError,
} from './context.js';
export { type PayloadSchema, readHistory, type SagaCall, type SagaHistory } from './history.js';
export { findInlineStep, type InlineOp, isInlineOp } from './inline.js';
export { checkHistory, replay } from './replay.js';
