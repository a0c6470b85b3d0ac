/** What a service answers the coordinator about the local transaction of a `commitWith`. */

import { allServers, describeOn, inMatrix, sqlites } from '../../../../../test/support/databases.js';
import { COMMITTED, store, UNDONE, useCheckout } from '../../../test/support/checkout.js';
import { openOn } from '../../../test/support/data-sources.js';
import { Latch } from '../../../test/support/latch.js';
import { type CallWords, newGid } from '../../../test/support/running-service.js';
import { fail } from '../../../test/support/scripted-service.js';

describeOn([sqlites, inMatrix(allServers)], 'the question about a local transaction', (dbms) => {
  const { order, ends, service } = useCheckout(openOn(dbms), { lockWaitMs: 200, formerly: ['opera'] });
  let gid: string;

  beforeEach(() => {
    gid = newGid();
  });

  async function ask(op: string, more: Partial<CallWords> = {}): Promise<unknown> {
    const { status, body } = await service.call(fail, { gid, branch: '_commit', contract: 'theatre.check', op, payload: {}, ...more });
    return status === 409 ? body.code : status;
  }

  it('gets "busy" before the deadline and during the work, and a success after the commit', async () => {
    expect(await ask('try', { payload: { untilMs: Date.now() + 600_000 } })).toBe(425);
    const [working, asked] = [new Latch(), new Latch()];
    const ordered = order(
      async (manager) => {
        working.open();
        await asked.opened;
        return store(manager);
      },
      { gid },
    );
    await working.opened;
    expect(await ask('try').finally(() => asked.open())).toBe(425);
    await ordered;
    expect(await ask('try')).toBe(204);
    expect(await ask('cancel')).toBe('already_committed');
    expect(await ends()).toEqual(COMMITTED);
  });

  it.each([
    ['try', 'rolled_back'],
    ['seal-try', 200],
    ['cancel', 204],
  ])('blocks a late commit with %s', async (op, answer) => {
    expect(await ask(op)).toBe(answer);
    await expect(order(store, { gid })).rejects.toMatchObject({ code: 'local_rolled_back' });
    expect(await ends()).toEqual(UNDONE);
  });

  it('is not rejected by another service of the participant, which can only report records that it shares', async () => {
    const payload = { untilMs: 0, service: 'box-office' };
    expect(await ask('try', { payload })).toBe(500);
    await order(store, { gid });
    expect(await ask('try', { payload })).toBe(204);
  });

  it('is rejected by the service that it names', async () => {
    expect(await ask('try', { payload: { untilMs: 0, service: 'theatre' } })).toBe('rolled_back');
  });

  it('is rejected by that service after it has been renamed', async () => {
    expect(await ask('try', { contract: 'opera.check', payload: { untilMs: 0, service: 'opera' } })).toBe('rolled_back');
  });

  it('is not rejected if the records may have been purged', async () => {
    expect(await ask('try', { begunAtMs: 1_000, endedBeforeMs: 2_000 })).toBe(500);
  });

  it('cannot repair a lost commit, and leaves no record of the attempt', async () => {
    expect(await ask('repeat-try')).toBe('rolled_back');
    expect(await ask('repeat-confirm')).toBe('not_prepared');
    expect(await ask('dry-run-try')).toBe('rolled_back');
    expect(await order(store, { gid })).toBe('stored');
  });

  it('needs no statement for the confirm', async () => {
    const begin = jest.spyOn(service.transactions, 'inDeferredTransaction');
    expect(await ask('confirm')).toBe(204);
    expect(begin).not.toHaveBeenCalled();
  });
});
