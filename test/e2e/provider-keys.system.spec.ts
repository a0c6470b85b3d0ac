/** An operator lists the keys under which a provider knows the parked calls, and finds a transaction by such a key. */
import { randomUUID } from 'node:crypto';
import type { TransactionPage } from '../../apps/console/src/data/types.js';
import { AskingParticipant, CARD, keyOf } from './support/asking-participant.js';

let shop: AskingParticipant;
beforeAll(async () => {
  shop = await AskingParticipant.start();
});
afterAll(() => shop.stop());

async function listed(query: string) {
  return ((await shop.assent.get(`/v1/transactions?${query}`)).body as unknown as TransactionPage).items;
}

const found = async (text: string, more = '') => (await listed(`find=${encodeURIComponent(text)}${more}`)).map(({ gid }) => gid);

describe("A provider's key", () => {
  it.each(['action', 'try', 'compensate', 'cancel'] as const)('is listed with a parked %s, and finds its transaction', async (op) => {
    const gid = await shop.park(op);
    const [items, { output }] = [await listed(`find=${keyOf(gid)}`), await shop.command('list', '--attention', 'parked')];
    expect(items).toMatchObject([{ gid, attention: [{ branch: 'card', op, providerKey: keyOf(gid) }] }]);
    expect(output).toContain(`parked payment external_outcome_unknown ${op} ${keyOf(gid)}`);
  });

  it('is listed for each branch of a paused order', async () => {
    const gid = await shop.park('cancel', { branches: [CARD, { ...CARD, id: 'gift' }] });
    await shop.command('pause', gid, '--reason', 'a test');
    const { output } = await shop.command('list', '--find', keyOf(gid, 'gift'));
    expect(output).toMatch(RegExp(`${gid}.*paused.* cancel ${keyOf(gid)}, .* cancel ${keyOf(gid, 'gift')}$`, 'm'));
  });

  it('is listed and found if its transaction is too large for a list', async () => {
    const payload = { text: 'x'.repeat(40_000) };
    const gid = await shop.park('cancel', {
      branches: [
        { id: 'stock', contract: 'stock.reserve', payload },
        { ...CARD, payload },
      ],
    });
    const items = await listed(`find=${keyOf(gid)}`);
    expect(items).toMatchObject([{ gid, moreBranches: 2, attention: [{ providerKey: keyOf(gid) }] }]);
  });

  it('is listed and found if a step without a compensation has made the outcome mixed', async () => {
    const gid = await shop.park('action', { branches: [{ ...CARD, compensate: 'none' }] });
    await shop.command('abort', gid, '--reason', 'a test');
    await shop.untilStatus(gid, 'aborted');
    const items = await listed(`find=${keyOf(gid)}`);
    expect(items).toMatchObject([{ gid, attention: [{ kind: 'mixed', providerKey: keyOf(gid) }] }]);
  });

  it('is found in capitals and quotes, and only among the transactions that match the other filters', async () => {
    const gid = await shop.park('cancel', { name: 'checkout' });
    expect(await found(`"${keyOf(gid).toUpperCase()}"`)).toEqual([gid]);
    expect(await found(keyOf(gid), '&name=checkout&recovery=manual')).toEqual([gid]);
    expect(await found(keyOf(gid), '&name=renewal')).toEqual([]);
  });

  it('is not looked for if the text is the business key of another transaction', async () => {
    const key = keyOf(await shop.park('cancel'));
    const other = await shop.park('cancel', { key });
    expect(await found(key)).toEqual([other]);
  });

  it('finds nothing if it is unknown or incomplete, or once its branch is resolved', async () => {
    const gid = await shop.park('cancel');
    expect([await found(randomUUID()), await found(keyOf(gid).slice(0, 13))]).toEqual([[], []]);
    await shop.command('resolve', gid, '--branch', 'card', '--op', 'cancel', '--outcome', 'succeeded', '--reason', 'a test');
    await shop.untilStatus(gid, 'aborted');
    expect(await found(keyOf(gid))).toEqual([]);
  });

  it('is not taken from the message of another error', async () => {
    const key = randomUUID();
    shop.payment.on('payment.other', 'action', () => ({ status: 500, body: { code: 'locked', detail: `the key ${key} is locked` } }));
    await shop.assent.post('/v1/policies', { name: 'parks', reason: 'a test', deadlineMs: null, forwardAttempts: 1, onExhausted: 'park' });
    const gid = await shop.park('action', { policy: 'parks', branches: [{ id: 'card', contract: 'payment.other' }] });
    expect(JSON.stringify(await listed(`find=${gid}`))).not.toContain('providerKey');
    expect(await found(key)).toEqual([]);
  });
});
