/**
 * Two uses of NATS by the coordinator. `Relay` publishes events about transactions for other services: it
 * reads them from the outbox table and sends them through `JetStreamPublisher`. `NatsHints` notifies other coordinator nodes of new
 * commands.
 */

export { JetStreamPublisher, NatsHints } from './nats.js';
export { defaultRelayOptions, type EventPublisher, Relay, type RelayOptions, type RelayParts, type RelayReport } from './relay.js';
