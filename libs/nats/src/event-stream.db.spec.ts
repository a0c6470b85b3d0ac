/** What NATS refuses to store, and why. */
import { mkdtempSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describeOnNats, startNats } from '../../../test/support/nats.js';
import { ensureEventStream, NatsClient, StreamPublisher, serviceEvents } from './index.js';

describeOnNats('a publisher of events', () => {
  it('tells a subject that its account may not use from a server that is away', async () => {
    const file = join(mkdtempSync(join(tmpdir(), 'assent-nats-')), 'nats.conf');
    const permissions = '{ publish: { allow: [">"], deny: ["assent-events.secret"] } }';
    writeFileSync(file, `authorization { users = [{ user: shop, password: tea, permissions: ${permissions} }] }`);
    const server = await startNats({ args: ['-c', file] });
    const client = NatsClient.open({ address: { servers: [server.url], user: 'shop', pass: 'tea' }, name: 'test' });
    await client.connection();
    const publisher = new StreamPublisher(client, (manager) => ensureEventStream(manager, {}, serviceEvents));
    const publish = (topic: string, id: string) => publisher.publish({ subject: `assent-events.${topic}`, id, body: '{}' });
    await expect(publish('secret', 'a')).rejects.toMatchObject({
      code: 'forbidden',
      message: expect.stringContaining('Permissions Violation'),
    });
    expect(await publish('open', 'b')).toBe(1);
    await server.stop();
    await expect(publish('secret', 'c')).rejects.toMatchObject({ code: 'away' });
    await client.close();
  });
});
