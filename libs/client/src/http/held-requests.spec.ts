/** Requests that the coordinator holds until an outcome, behind proxies that end them sooner. */
import { aTransaction } from '../../../../test/support/coordinator/scripted-coordinator.js';
import { JumpingClock } from '../../test/jumping-clock.js';
import { AssentClient } from '../assent-client.js';
import { type Channel, type HttpAnswer, type HttpRequest, NoAnswer } from './channel.js';

const committed = { status: 200, retryAfterMs: null, body: aTransaction('committed') };
const active = { status: 202, retryAfterMs: null, body: aTransaction('active') };

/** A proxy that ends requests after `patienceMs`, before a transaction that commits at `commitsAtMs`. */
function aClient(patienceMs: number, commitsAtMs: number, end: () => HttpAnswer) {
  const clock = new JumpingClock();
  const asked: number[] = [];
  const send = async ({ path, body }: HttpRequest): Promise<HttpAnswer> => {
    const wanted = /timeoutMs=(\d+)/.exec(path)?.[1] ?? (body as { readonly timeoutMs?: number } | undefined)?.timeoutMs ?? 0;
    const waitMs = Math.min(Number(wanted), Math.max(0, commitsAtMs - clock.nowMs()));
    asked.push(Number(wanted));
    await clock.sleep(Math.min(waitMs, patienceMs));
    if (waitMs >= patienceMs) return end();
    return clock.nowMs() >= commitsAtMs ? committed : active;
  };
  const channel: Channel = { send, close: () => Promise.resolve() };
  return { assent: new AssentClient({ baseUrl: 'http://assent', channel, environment: clock }), asked };
}

const gatewayTimeout = (): HttpAnswer => ({ status: 504, retryAfterMs: null, body: null });
const reset = (): HttpAnswer => {
  throw new NoAnswer('reset');
};

describe.each([
  ['answers 504 after 60 s', 60_000, gatewayTimeout],
  ['answers 504 after 20 s', 20_000, gatewayTimeout],
  ['answers 504 after 6 s', 6_000, gatewayTimeout],
  ['closes the connection after 6 s', 6_000, reset],
])('behind a proxy that %s', (_what, patienceMs, end) => {
  it('waits for a transaction that takes longer', async () => {
    const { assent } = aClient(patienceMs, 90_000, end);
    expect(await assent.wait('g1', 'final', 120_000)).toMatchObject({ status: 'committed' });
    const begun = aClient(patienceMs, 90_000, end).assent.begin(
      { name: 'a', pattern: 'tcc', branches: [] },
      { wait: 'final', timeoutMs: 120_000 },
    );
    expect(await begun).toMatchObject({ status: 'committed' });
  });

  it('returns the present state at the end of the wait', async () => {
    const { assent } = aClient(patienceMs, 500_000, end);
    expect(await assent.wait('g1', 'final', 100_000)).toMatchObject({ status: 'active' });
  });
});

it('asks to wait for less time than common proxies permit', async () => {
  const { assent, asked } = aClient(60_000, 90_000, gatewayTimeout);
  await assent.wait('g1', 'final', 120_000);
  expect(Math.max(...asked)).toBeLessThan(20_000);
});

it('still reports a proxy without a coordinator', async () => {
  const { assent } = aClient(0, 90_000, gatewayTimeout);
  await expect(assent.wait('g1', 'final', 120_000)).rejects.toMatchObject({ code: 'http_504' });
});
