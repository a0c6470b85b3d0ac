/** Join tokens over gRPC. `servicesOnNest` resets Jest's modules, so no coordinator can start after it in the same file. */
import { randomUUID } from 'node:crypto';
import { lastValueFrom } from 'rxjs';
import { makeApiKey } from '../../apps/coordinator/src/rest/access/index.js';
import { servicesOnNest } from '../propagation/support/versions.js';
import { captureWarnings } from '../support/warnings.js';
import { startCoordinator, type TestCoordinator, testFolder } from './support/coordinators.js';
import { ScriptedParticipant } from './support/scripted-participant.js';

captureWarnings('has no database that Assent can see');

const [order, billing] = [makeApiKey(), makeApiKey()];
const folder = testFolder();
let participant: ScriptedParticipant;
let assent: TestCoordinator;

beforeAll(async () => {
  participant = await ScriptedParticipant.start();
  assent = await startCoordinator(folder, {
    ASSENT_PARTICIPANTS: `inventory=${participant.url}`,
    ASSENT_AUTH: 'on',
    ASSENT_API_KEYS: `order:service=${order},billing:service=${billing}`,
  });
  participant.key = assent.key('inventory');
});
afterAll(async () => {
  await assent.stop();
  await participant.stop();
  folder.remove();
});

it('a gRPC call joins with the token, also when its order is repeated with a key', async () => {
  const kit = servicesOnNest(12);
  const services = new kit.Services();
  try {
    const address = await kit.grpcAddress();
    await services.start({ listens: address, assent: { baseUrl: assent.url, key: billing } });
    const shop = await services.start({
      calls: address,
      assent: { baseUrl: assent.url, key: order, propagation: { hosts: [address.host] } },
    });
    const options = { idempotencyKey: randomUUID(), onRepeat: 'run', wait: 'final', timeoutMs: 60_000 } as const;
    const place = (success: boolean) => {
      const charge = kit.job((client) => client.try('inventory.reserve', {}).then(() => ({ success })));
      return shop.assent.globalTransaction('checkout', async () => void (await lastValueFrom(shop.grpc.run(charge))), options);
    };
    await expect(place(false)).rejects.toThrow('isFailure');
    const { transaction } = await place(true);
    const repeated = await place(true);
    expect(repeated.transaction).toMatchObject({ gid: transaction.gid, status: 'committed' });
  } finally {
    await services.stop();
  }
});
