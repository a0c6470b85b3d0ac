/** What a whole coordinator with access control says about late signals: to their senders, in its log and in its metrics. */
import { AssentClient } from '@assent/client';
import { makeApiKey } from '../../apps/coordinator/src/rest/access/index.js';
import { startCoordinator, type TestCoordinator, testFolder } from './support/coordinators.js';
import { ScriptedParticipant } from './support/scripted-participant.js';
import { serveStages } from './support/staged-saga.js';

const DAY_MS = 86_400_000;
const keys = { order: makeApiKey(), payment: makeApiKey(), eve: makeApiKey() };
const folder = testFolder();
const lines: Record<string, unknown>[] = [];
let assent: TestCoordinator;
let service: ScriptedParticipant;
let order: AssentClient;
let payment: AssentClient;

beforeAll(async () => {
  service = await ScriptedParticipant.start();
  const variables = {
    ASSENT_AUTH: 'on',
    ASSENT_API_KEYS: `order:service=${keys.order},payment:service=${keys.payment},eve:viewer=${keys.eve}`,
    ASSENT_PARTICIPANTS: `payment=${service.url}`,
    ASSENT_LOG_LEVEL: 'warn',
  };
  assent = await startCoordinator(folder, variables, 'ready', { write: (line) => void lines.push(JSON.parse(line) as never) });
  service.key = assent.key('payment');
  serveStages(service);
  order = new AssentClient({ baseUrl: assent.url, key: keys.order });
  payment = new AssentClient({ baseUrl: assent.url, key: keys.payment });
});

afterAll(async () => {
  await Promise.all([order.close(), payment.close()]);
  await assent.stop();
  await service.stop();
  folder.remove();
});

const linesWith = (code: string) => lines.filter((line) => line.code === code);

function startWaiting(gid: string, name: string) {
  const stages = [{ wait: { signal: 'paid', timeoutMs: DAY_MS }, cancellation: { signal: 'cancel' } }];
  return order
    .saga(name, { gid, key: gid })
    .code('payment.staged', { stages }, { signalsFrom: { paid: ['payment'] } })
    .run({ wait: 'suspended', timeoutMs: 20_000 });
}

it('logs and counts a missed signal once, and refers its sender to the guide each time', async () => {
  await startWaiting('late', 'checkout');
  await order.abort('late', 'the customer has cancelled');
  const refusal = { code: 'signal_refused', message: expect.stringContaining('docs/guides/payments.md#a-payment-that-arrives-late') };
  await expect(payment.signal('late', 'paid')).rejects.toMatchObject(refusal);
  await expect(payment.signal({ saga: 'payment.staged', key: 'late', createdBy: 'order' }, 'paid')).rejects.toMatchObject(refusal);
  await expect(order.signal('late', 'cancel')).rejects.toMatchObject({ message: expect.not.stringContaining('payments.md') });
  const metrics = await fetch(`${assent.url}/metrics`, { headers: { 'x-api-key': keys.eve } });
  expect((await metrics.text()).match(/^assent_signals_missed_total.*/gm)).toEqual(['assent_signals_missed_total{signal="paid"} 1']);
  expect(linesWith('signal_missed')).toMatchObject([{ level: 'warn', gid: 'late', transaction: 'checkout', signal: 'paid' }]);
});

it('lets a saga without a policy wait for a day, and logs no warning', async () => {
  const { deadlineAtMs } = await startWaiting('waiting', 'checkout');
  expect(deadlineAtMs).toBeNull();
  expect(lines.filter(({ gid }) => gid === 'waiting')).toEqual([]);
});

it.each([
  ['gid', (id: string) => id],
  ['key', (key: string) => ({ saga: 'payment.staged', key, createdBy: 'order' })],
])('mentions signalsFrom alike for a hidden and an unknown saga, by %s', async (by, targetOf) => {
  const errorFor = (id: string) => payment.signal(targetOf(id), 'unlisted').catch((error) => String(error).replaceAll(id, 'ID'));
  await startWaiting(`hidden-${by}`, 'checkout');
  const [hidden, unknown] = [await errorFor(`hidden-${by}`), await errorFor('unknown')];
  expect(hidden).toMatch(/not_found.*"signalsFrom"/);
  expect(unknown).toBe(hidden);
});
