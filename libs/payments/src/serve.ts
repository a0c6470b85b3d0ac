/** Serves a provider in a participant without Nest. */
import type { Participant } from '@assent/participant/standalone';
import { declareProvider } from './names.js';
import { assemble, type Payments } from './payments.js';
import type { PaymentProvider, Price } from './provider.js';
import { contractOf, SAGA_OPTIONS } from './stored.js';

/**
 * Declares the sagas that `pay` and `refund` run for one provider. `name` begins with the name of the participant, which needs no
 * database. Open orders depend on it, so give another provider or account a new name.
 *
 * @example
 * ```ts
 * import type { PaymentProvider } from 'assent/payments';
 *
 * function serve(adapter: PaymentProvider) {
 *   const participant = createParticipant({ name: 'payment', coordinator: { urls: ['http://localhost:4100'] } });
 *   return servePayments(participant, 'payment.stripe', adapter);
 * }
 * ```
 */
export function servePayments<Sale extends Price, Tx>(
  participant: Participant<Tx>,
  name: string,
  provider: PaymentProvider<Sale>,
): Payments {
  declareProvider('servePayments', name);
  const service = { client: () => participant.client, warn: (message: string) => participant.logger.warn(message) };
  const { links, refunds, payments } = assemble(name, provider, service);
  participant.saga(contractOf(name, 'open'), SAGA_OPTIONS, links.open.bind(links));
  participant.saga(contractOf(name, 'wait'), SAGA_OPTIONS, links.wait.bind(links));
  participant.saga(contractOf(name, 'watch'), SAGA_OPTIONS, links.watch.bind(links));
  participant.saga(contractOf(name, 'refund'), SAGA_OPTIONS, refunds.refund.bind(refunds));
  participant.saga(contractOf(name, 'follow'), SAGA_OPTIONS, refunds.follow.bind(refunds));
  return payments;
}
