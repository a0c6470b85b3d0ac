/** Grouped handlers of a standalone participant, and the cases in which their calls stay single. */
import { AsyncLocalStorage } from 'node:async_hooks';
import { z } from 'zod';
import { describeOn, postgresFirst, type TestServer } from '../../../../../test/support/databases.js';
import { atOnce } from '../../../test/support/grouped-shelves.js';
import { callAt, keptLog, openPlainPool, type PlainPool, type Sql, writeEffect } from '../../../test/support/plain-pools.js';
import { KEY, newGid } from '../../../test/support/running-service.js';
import { createParticipant, type Database, type GroupedCall, type Participant, type StepHandle, type TccHandle } from './index.js';

const Booking = z.object({ tenant: z.string() });
type Booking = z.output<typeof Booking>;

function suite(server: TestServer): void {
  const tenants = new AsyncLocalStorage<string>();
  let plain: PlainPool;
  let shop: Participant<Sql>;

  beforeAll(async () => {
    plain = await openPlainPool(server);
  });
  afterEach(() => shop.stop());
  afterAll(() => plain.close());

  function declare(more: Partial<Database<Sql>> = {}) {
    const logger = keptLog();
    const lists: string[] = [];
    shop = createParticipant({ name: 'shop', keys: KEY, database: { ...plain.database, ...more }, logger });
    shop.step('book', {
      payload: Booking,
      grouped: true,
      async action(calls, { tx }) {
        const names = calls.map(({ payload }) => payload.tenant).sort();
        lists.push(`${names.join('+')} as ${tenants.getStore() ?? 'nobody'}`);
        for (const call of calls) await writeEffect(tx, call);
      },
      compensate: 'none',
    }) satisfies StepHandle<Booking, undefined>;
    return { lists, log: logger.lines };
  }

  async function book(tenant: string, op = 'action', gid = newGid()): Promise<string[]> {
    const { status } = await callAt('http://shop', { gid, contract: 'shop.book', op, payload: { tenant } }, shop.fetch);
    expect(status).toBe(204);
    return plain.effects(gid);
  }

  it.each(['action', 'deliver'])('receives concurrent calls of %s as one list', async (op) => {
    const { lists } = declare();
    expect(await atOnce([() => book('a', op), () => book('b', op)])).toEqual([[op], [op]]);
    expect(lists[0]).toBe('a+b as nobody');
  });

  it('needs no compensation', async () => {
    declare();
    const gid = newGid();
    await book('a', 'action', gid);
    expect(await book('a', 'compensate', gid)).toEqual(['action']);
  });

  it('runs each call in the context that middleware has given its request', async () => {
    const { lists, log } = declare();
    await shop.start();
    await Promise.all(['a', 'b', 'c'].map((tenant) => tenants.run(tenant, () => book(tenant))));
    expect(lists.sort()).toEqual(['a as a', 'b as b', 'c as c']);
    expect(log).toContainEqual(expect.stringContaining('"grouped" has no effect, because middleware'));
  });

  it('gives each call its own transaction if beforeHandler prepares those', async () => {
    const beforeHandler = jest.fn();
    const { lists, log } = declare({ beforeHandler });
    await Promise.all([book('a'), book('b')]);
    expect(lists.sort()).toEqual(['a as nobody', 'b as nobody']);
    expect(beforeHandler).toHaveBeenCalledTimes(2);
    expect(log).toContainEqual(expect.stringContaining('because database.beforeHandler'));
  });

  it('takes its payload type from an annotation, and can have neither a result nor movements', async () => {
    declare();
    const handle = async (_calls: readonly GroupedCall<Booking>[]) => undefined;
    shop.tcc('hold', { grouped: true, try: handle, confirm: handle, cancel: handle }) satisfies TccHandle<Booking, undefined>;
    // @ts-expect-error A grouped handler has no result.
    shop.step('count', { grouped: true, action: async () => 1, pivot: true });
    // @ts-expect-error Declared movements have no handler.
    shop.step('move', { grouped: true, moves: { action: () => [] } });
    await expect(shop.start()).rejects.toThrow('Remove "grouped: true"');
  });
}

describeOn(postgresFirst, 'a grouped step without Nest', suite);
