import { once } from 'node:events';
import { connect } from 'node:net';
import { MailServer } from './mail-server.js';

it('The mail server survives a client that resets its connection', async () => {
  const mails = await MailServer.start();
  const client = connect(mails.port, '127.0.0.1');
  await once(client, 'data');
  client.resetAndDestroy();
  await mails.stop();
  expect(mails.received).toEqual([]);
});
