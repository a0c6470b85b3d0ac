/** Builds the units of a transaction for tests that need no coordinator. */
import { CallNumbers, latestLog, type ServiceSettings, type TransactionContext } from '@assent/context';
import { type Application, type Terms, Unit } from '../src/global/units/index.js';

export const TRACE = `00-${'a'.repeat(32)}-${'b'.repeat(16)}-01`;

export function anApplication(settings: Partial<ServiceSettings> = {}): Application {
  return { prepareClients: () => undefined, settings: settings as ServiceSettings, log: latestLog(), warnOfGrpcAddress: () => undefined };
}

/** By default, it is the outermost unit of the initiator of `g1`. */
export function aUnit(context: Partial<TransactionContext> = {}, application?: Application, terms?: Terms): Unit {
  const calls = new CallNumbers('');
  return new Unit({ gid: 'g1', joinToken: undefined, traceparent: TRACE, role: 'initiator', calls, ...context }, application, terms);
}
