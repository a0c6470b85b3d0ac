/** Thousands of followers wake together, beside a real coordinator and a provider that takes a second for each list. */
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { setTimeout as pause } from 'node:timers/promises';
import { createParticipant, type Participant, type SagaContext } from 'assent/participant/standalone';
import { pay, servePayments } from 'assent/payments';
import { startCoordinator, testFolder } from '../e2e/support/coordinators.js';
import { itInMatrix } from '../support/databases.js';
import { freePort } from '../support/ports.js';
import { until } from '../support/until.js';
import { MINUTE, SALE, SECOND, WAIT } from './support/stage.js';
import { Till } from './support/till.js';

const PROVIDER = 'shop.provider';
const KEY = `whsec_${randomBytes(32).toString('base64')}`;

class SlowTill extends Till {
  mostOpen = 0;
  private openLists = 0;

  override async refundsOf(payment: { id: string; amount: number }) {
    this.openLists += 1;
    this.mostOpen = Math.max(this.mostOpen, this.openLists);
    await pause(SECOND);
    this.openLists -= 1;
    return super.refundsOf(payment);
  }
}

/** Shortens the first sleep of each follower to end at the time in its payload, and collects the followers that have looked or postponed. */
function hastenFollowers(shop: Participant, woken: Set<string>): void {
  type Code = (payload: { wakeAtMs: number }, saga: SagaContext) => unknown;
  const declare = shop.saga.bind(shop) as unknown as (name: string, options: object, code: Code) => unknown;
  const hasten =
    (code: Code): Code =>
    (payload, saga) => {
      let sleeps = 0;
      const sleep = (ms: number) => {
        sleeps += 1;
        if (sleeps === 2) woken.add(saga.gid);
        return saga.sleep(sleeps === 1 ? new Date(payload.wakeAtMs) : ms);
      };
      return code(payload, Object.create(saga, { sleep: { value: sleep } }) as SagaContext);
    };
  Object.assign(shop, {
    saga: (name: string, options: object, code: Code) => declare(name, options, name.endsWith('-follow') ? hasten(code) : code),
  });
}

async function wake(followers: number, withinMs: number): Promise<void> {
  const [folder, port, till, woken] = [testFolder(), await freePort(), new SlowTill(), new Set<string>()];
  const assent = await startCoordinator(folder, {
    ASSENT_PARTICIPANTS: `shop=http://127.0.0.1:${port}`,
    ASSENT_PARTICIPANT_KEYS: `shop=${KEY}`,
  });
  const shop = createParticipant({ name: 'shop', keys: KEY, coordinator: { urls: [assent.url] } });
  const checkout = shop.saga('checkout', (_: object, saga: SagaContext) => pay(saga, PROVIDER, SALE, WAIT));
  hastenFollowers(shop, woken);
  const payments = servePayments(shop, PROVIDER, till);
  const server = createServer(shop.listener).listen(port, '127.0.0.1');
  await Promise.all([shop.start(), once(server, 'listening')]);
  try {
    // This leaves enough time to start them all. On a slower machine, they only wake closer together.
    const firstAtMs = Date.now() + followers * 12;
    for (let first = 0; first < followers; first += 100) {
      const starts = Array.from({ length: 100 }, (_, offset) => {
        const payment = { id: `payment-${first + offset}`, amount: 500, currency: 'EUR' };
        const wakeAtMs = Math.round(firstAtMs + ((first + offset) * withinMs) / followers);
        return shop.client.handle(`${PROVIDER}-follow`).start({ payment, key: `as-${payment.id}`, wakeAtMs }, { policy: 'patient' });
      });
      await Promise.all(starts);
    }
    await until('the first follower has woken', () => woken.size > 0);

    const ends: string[] = [];
    while (woken.size < followers) {
      const { gid, progress } = await checkout.run({}, { wait: 'suspended', timeoutMs: 2 * MINUTE });
      const { id } = (progress as { link: { id: string } }).link;
      till.payAndClose(id);
      await payments.notify(id);
      ends.push((await checkout.wait(gid, 'final', 2 * MINUTE)).status);
    }
    expect(new Set(ends)).toEqual(new Set(['committed']));
    expect(ends.length).toBeGreaterThan(1);
    expect(till.mostOpen).toBe(8);
    expect((await assent.get('/v1/transactions?attention=any')).body.items).toEqual([]);
  } finally {
    await assent.stop();
    await shop.stop();
    await once(server.close(), 'close');
    folder.remove();
  }
}

it('commits new orders, and asks the provider at most eight times at once, while 500 followers wake in three seconds', () =>
  wake(500, 3 * SECOND));

itInMatrix('does so while 10,000 followers wake within a minute', () => wake(10_000, MINUTE), 15 * MINUTE);
