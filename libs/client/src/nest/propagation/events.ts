/** Shows the events of a `ClientProxy` to the transaction in which they are emitted. Nest sends them even without a subscriber. */
import { inspect } from 'node:util';
import { shared } from '@assent/context';
import type { ClientProxy } from '@assent/runtime/nest-internals';
import { checkEffect } from '../../global/early-effects.js';

type Emit = (...parameters: unknown[]) => unknown;

/** Only Kafka's client has `emitBatch`. */
const EMITTERS = ['emit', 'emitBatch'];

const watched = shared('watched-emitters.v1', () => new WeakSet<ClientProxy>());

export function watchEvents(client: ClientProxy): void {
  if (watched.has(client)) return;
  watched.add(client);
  for (const name of EMITTERS) {
    const emit: unknown = Reflect.get(client, name);
    // A proxy keeps the members of a test's spy.
    if (typeof emit === 'function') Reflect.set(client, name, new Proxy(emit as Emit, { apply }));
  }
}

function apply(emit: Emit, receiver: unknown, parameters: unknown[]): unknown {
  checkEffect(() => `emits the event ${inspect(parameters[0])}`);
  return emit.apply(receiver, parameters);
}
