/** Services with `batches: true` as processes: concurrent sagas of many tenants, and a shutdown in the middle of a batch. */
import { allLinesOf, batchRequest, callThat } from '../../libs/participant/test/support/batches.js';
import { KEY } from '../../libs/participant/test/support/running-service.js';
import { startCoordinator, testFolder } from '../e2e/support/coordinators.js';
import { Tenants, WITH_CONTEXT } from './support/tenants.js';

let tenants: Tenants;
afterEach(() => tenants.kill());

async function start(service: string): Promise<string> {
  tenants = new Tenants([service]);
  await tenants.listening();
  return tenants.urls[service]!;
}

it.each(WITH_CONTEXT)('each of 60 concurrent steps reads its own tenant on %s', async (service) => {
  const folder = testFolder();
  const assent = await startCoordinator(folder, {
    ASSENT_PARTICIPANTS: `flows=${await start(service)}`,
    ASSENT_PARTICIPANT_KEYS: `flows=${KEY}`,
  });
  const run = async (tenant: string) => {
    const code = { contract: 'flows.job', payload: { tenant } };
    const { body } = await assent.post('/v1/transactions', { pattern: 'saga', policy: 'patient', code, wait: 'final', timeoutMs: 50_000 });
    return (body.code as unknown as { readonly call: { readonly result: unknown } }).call.result;
  };
  const names = Array.from({ length: 60 }, (_, index) => `tenant-${index}`);
  try {
    await run('first');
    expect(await Promise.all(names.map(run))).toEqual(names);
  } finally {
    await assent.stop();
    folder.remove();
  }
});

it.each(['Nest on Fastify that excludes /assent', 'Nest on Express with nestjs-cls', 'Express with OpenTelemetry'])(
  '%s finishes a half-answered batch after SIGTERM, and exits',
  async (service) => {
    const response = await fetch(batchRequest(await start(service), [callThat('hold'), callThat('succeed')]));
    const ended = tenants.stop('SIGTERM', 50_000);
    expect(await allLinesOf(response)).toMatchObject([{ status: 204 }, { status: 204 }]);
    expect([0, 'SIGTERM']).toContain(await ended);
  },
);
