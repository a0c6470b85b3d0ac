/** A service on MongoDB is set back to a backup, beside a real coordinator. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { KEY, type RunningService } from '../../libs/participant/test/support/running-service.js';
import { ForgetfulTheatre } from '../e2e/support/forgetful-theatre.js';
import { freePort } from '../support/ports.js';
import { until } from '../support/until.js';
import { describeOnMongo, Shop, useGround } from './support/shop.js';

describeOnMongo('a restored service on MongoDB', () => {
  const shop = new Shop(useGround(9));
  let theatre: ForgetfulTheatre;

  beforeAll(async () => {
    const port = await freePort();
    await shop.open({ name: 'theatre', keys: KEY, coordinator: { urls: [`http://127.0.0.1:${port}`] } });
    await shop.reset();
    const server = createServer(shop.participant.listener).listen(0, '127.0.0.1');
    await once(server, 'listening');
    const app = { getUrl: async () => `http://127.0.0.1:${(server.address() as AddressInfo).port}` };
    const close = () => shop.close().then(() => once(server.close(), 'close'));
    theatre = await ForgetfulTheatre.around({ app, close } as unknown as RunningService, { ASSENT_HTTP_PORT: String(port) });
  });
  afterAll(() => theatre.close());

  async function order(): Promise<string> {
    const { participant } = shop;
    const { transaction } = await participant.client.globalTransaction('checkout', async () => {
      await participant.client.try('theatre.work', {});
      await participant.commitWith(async () => void (await shop.take()), { retry: true });
    });
    await theatre.untilStatus(transaction.gid, 'committed');
    return transaction.gid;
  }

  it('raises the alarm, and "assent recover" names the lost order', async () => {
    const gid = await order();
    await theatre.reconcile();
    expect(await theatre.findings()).toEqual({});
    await shop.connection.collection('branch_barrier').deleteMany({ gid });
    await order();
    await until('the alarm is raised', () => theatre.alarms('participant_lost_commits').length > 0);
    const output = expect.stringMatching(`${gid}[^]*The local transaction of .* Write its rows again by hand`);
    expect(await theatre.recover()).toEqual({ code: 1, output });
  });
});
