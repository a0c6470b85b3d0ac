/** Which answers to a signed request count as signed. */
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { Webhook } from 'standardwebhooks';
import { freePort } from '../../../../../test/support/ports.js';
import { CoordinatorLink } from './link.js';

const keyOf = (text: string) => `whsec_${Buffer.from(text.padEnd(32, '.')).toString('base64')}`;
const signingKey = keyOf('bank');
const content = '{"decisions":["abort"]}';
const route = { path: '/v1/decisions', subject: 'assent.registry.decisions', kind: 'decisions' };

type Sign = (id: string, at: Date) => string | undefined;

async function isSigned(sign: Sign): Promise<boolean> {
  const server = createServer(({ headers }, response) => {
    const at = new Date(Number(headers['webhook-timestamp']) * 1_000);
    response.end(JSON.stringify({ ...JSON.parse(content), signature: sign(String(headers['webhook-id']), at) }));
  });
  await new Promise<void>((listening) => server.listen(0, '127.0.0.1', listening));
  const urls = [`http://127.0.0.1:${(server.address() as AddressInfo).port}`];
  const link = new CoordinatorLink({ coordinator: { urls }, signingKey, overNats: () => Promise.reject(new Error('no NATS')) });
  try {
    return await link.sendSigned(route, { participant: 'bank' }, 30_000, (answer) => answer.isSigned);
  } finally {
    server.closeAllConnections();
    server.close();
  }
}

it.each<[string, boolean, Sign]>([
  ['by the key of the participant', true, (id, at) => new Webhook(signingKey).sign(id, at, content)],
  ['by another key', false, (id, at) => new Webhook(keyOf('thief')).sign(id, at, content)],
  ['for another request', false, (id, at) => new Webhook(signingKey).sign(`${id}0`, at, content)],
  ['for another answer', false, (id, at) => new Webhook(signingKey).sign(id, at, '{"decisions":["commit"]}')],
  ['not at all', false, () => undefined],
])('An answer signed %s: %s', async (_how, expected, sign) => expect(await isSigned(sign)).toBe(expected));

it('A coordinator that does not answer is named with the reason', async () => {
  const overNats = () => Promise.reject(new Error('no NATS'));
  const address = `127.0.0.1:${await freePort()}`;
  const link = new CoordinatorLink({ coordinator: { urls: [`http://${address}/assent`] }, signingKey, overNats });
  const answer = link.send('/v1/transactions', '{}', 30_000, () => null);
  await expect(answer).rejects.toThrow(`http://${address}: connect ECONNREFUSED ${address}`);
});
