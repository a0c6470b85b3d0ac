/** The `LockStore` of each database. */

import { describeOn, sqlite, storeServers } from '../support/databases.js';
import { storeOn } from './support/opened.js';
import { aBegin, anAttention, Node } from './support/rows.js';

describeOn([sqlite, storeServers], 'a lock', (dbms) => {
  const opened = storeOn(dbms);

  async function arranged() {
    const { store } = opened();
    const begins = [
      ...(['committed', 'aborted', 'committing', 'aborting'] as const).map((status) => aBegin(status, null, { status })),
      aBegin('paused', null, { paused: true }),
      aBegin('z', null, { definition: JSON.stringify({ lock: { queuedBehind: 'x' } }) }),
      aBegin('a', null, { definition: JSON.stringify({ lock: { name: '"queuedBehind":"x"' } }) }),
    ];
    await (await Node.enter(store)).commit({ begins, attention: [{ gid: 'aborting', rows: [anAttention({ kind: 'parked' })] }] });
    return store.locks;
  }

  it('is free only if its holder is final or gone, and moves only from the expected holder', async () => {
    const locks = await arranged();
    const expected = {
      committed: 'ended',
      aborted: 'ended',
      gone: 'ended',
      committing: 'running',
      aborting: 'running',
      a: 'running',
      z: 'queued',
    };
    for (const [holder, holderIs] of Object.entries(expected)) {
      await locks.move(holder, null, holder);
      expect(await locks.read(holder)).toEqual({ id: holder, holder, holderIs, next: null, lastTicket: 0 });
    }
    for (const [id, from] of [
      ['new', null],
      ['gone', 'gone'],
    ] as const) {
      const rivals = ['p', 'q', 'r'];
      const moved = await Promise.all(rivals.map((to) => locks.move(id, from, to)));
      expect(rivals.filter((_, index) => moved[index])).toEqual([(await locks.read(id)).holder]);
    }
    expect([await locks.move('a', 'z', null), await locks.move('a', 'a', null), (await locks.read('a')).holder]).toEqual([
      false,
      true,
      null,
    ]);
  });

  it('has a queue in the order of arrival, which skips paused and decided transactions', async () => {
    const locks = await arranged();
    await locks.move('k', null, 'aborting');
    await locks.move('free', null, 'committed');
    await locks.enqueue('k', ['aborted', 'paused', 'z'], 0);
    await locks.enqueue('k', ['a', 'z'], 3);
    const state = { id: 'k', holder: 'aborting', holderIs: 'running', next: 'z', lastTicket: 4 };
    expect([await locks.read('k'), await locks.readQueued('', 5), await locks.readQueued('k', 5)]).toEqual([state, [state], []]);
    expect(await locks.readWaiters('k', 2)).toEqual({ waiting: 3, waiters: ['paused', 'z'] });
    expect(await locks.readBlocked(5)).toMatchObject([{ holder: 'aborting', waiting: 3 }]);
    expect([await locks.forgetFinished(1), await locks.forgetFinished(1), (await locks.read('free')).holder]).toEqual([true, false, null]);
    await locks.dequeue('k', ['z']);
    expect(await locks.read('k')).toEqual({ ...state, next: 'a' });
  });
});
