/** A payment service whose API key has another name than the service, beside a coordinator with access control. */
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { createServer, type Server } from 'node:http';
import { createParticipant, type Participant, type SagaContext } from 'assent/participant/standalone';
import { type Payments, pay, servePayments } from 'assent/payments';
import { makeApiKey } from '../../apps/coordinator/src/rest/access/index.js';
import { startCoordinator, type TestCoordinator, testFolder } from '../e2e/support/coordinators.js';
import { freePortsInARow } from '../support/ports.js';
import { HOUR, MINUTE, PROVIDER, SALE } from './support/stage.js';
import { Till } from './support/till.js';

const SIGNING_KEY = `whsec_${randomBytes(32).toString('base64')}`;
const API_KEYS = { shop: makeApiKey(), payment: makeApiKey() };
const folder = testFolder();
const till = new Till();
let assent: TestCoordinator;
let shop: Participant;
let payment: Participant;
let payments: Payments;
let servers: Server[];

beforeAll(async () => {
  const port = await freePortsInARow(2);
  assent = await startCoordinator(folder, {
    ASSENT_AUTH: 'on',
    ASSENT_API_KEYS: `shop:service=${API_KEYS.shop},billing:service=${API_KEYS.payment}`,
    ASSENT_PARTICIPANTS: `shop=http://127.0.0.1:${port},payment=http://127.0.0.1:${port + 1}`,
    ASSENT_PARTICIPANT_KEYS: `shop=${SIGNING_KEY},payment=${SIGNING_KEY}`,
  });
  const participant = (name: keyof typeof API_KEYS) =>
    createParticipant({ name, keys: SIGNING_KEY, coordinator: { urls: [assent.url], key: API_KEYS[name] } });
  [shop, payment] = [participant('shop'), participant('payment')];
  shop.saga('checkout', ({ principal }: { principal?: string }, saga: SagaContext) =>
    pay(saga, PROVIDER, SALE, { waitMs: HOUR, principal }),
  );
  payments = servePayments(payment, PROVIDER, till);
  servers = [shop, payment].map(({ listener }, at) => createServer(listener).listen(port + at, '127.0.0.1'));
  await Promise.all([shop.start(), payment.start(), ...servers.map((server) => once(server, 'listening'))]);
});
afterAll(async () => {
  await assent.stop();
  await Promise.all([shop.stop(), payment.stop(), ...servers.map((server) => once(server.close(), 'close'))]);
  folder.remove();
});

it.each([
  ['is heard if pay names the key as its principal', 'billing', 'fulfilled'],
  ['is not heard otherwise, and its webhook still succeeds', undefined, 'rejected'],
])('notify %s', async (_title, principal, signalled) => {
  const { progress } = await shop.client.handle('shop.checkout').run({ principal }, { wait: 'suspended', timeoutMs: MINUTE });
  const { id } = (progress as { link: { id: string } }).link;
  const signal = jest.spyOn(payment.client, 'signal').mockClear();
  await payments.notify(id);
  expect(await Promise.allSettled(signal.mock.results.map(({ value }) => value as unknown))).toMatchObject([{ status: signalled }]);
});
