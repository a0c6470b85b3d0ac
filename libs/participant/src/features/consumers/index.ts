/** Event consumers (docs/guides/events.md). Each event either takes effect once, in a local transaction, or becomes a dead letter. */

export { type ConsumerParts, consumerPartsOf } from './consumer-parts.js';
export { DeadLetterService, type Replay, type ReplayReport } from './dead-letters.js';
export {
  type DeclaredConsumer,
  type EventContext,
  handlerOptions,
  handlersOf,
  type OnMessageOptions,
  type OnOutcomeOptions,
  type OutcomeDeclaration,
  type OutcomeHandler,
  unhandledConsumerOf,
} from './handler.js';
export type { HeldEvents } from './held-events.js';
export { ConsumerRecords, InboxRows } from './inbox.js';
export { type DeadLetter, type DeadLetterKey, type DeadLetterState, DeadLetters, type LetterCount } from './letter-rows.js';
export { DeliveryMetrics, OutcomeMetrics } from './metrics.js';
export { type OutcomesOptions, type OutcomesSettings, outcomesOptions, type RetryRule } from './options.js';
export { causeOf, type DeliveryVerdict, type EventDelivery, OutcomeProcessor } from './processor.js';
export { type AnyEvent, idOf, readEvent } from './read-event.js';
export { Inbox, Receiver } from './receiver.js';
export { consumerRoutes, deadLetterRoutes } from './routes.js';
