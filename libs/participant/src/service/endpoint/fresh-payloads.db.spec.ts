/** Code that runs again after a conflict receives its payload or event as it was sent. */
import type { EntityManager } from 'typeorm';
import { z } from 'zod';
import { describeOn, postgres } from '../../../../../test/support/databases.js';
import { openOn } from '../../../test/support/data-sources.js';
import { groupedShelves, useGroupedShelves } from '../../../test/support/grouped-shelves.js';
import { newGid } from '../../../test/support/running-service.js';
import { Shelf, useScriptedService } from '../../../test/support/scripted-service.js';
import { type Movement, move, OnMovement, placesOf, SagaStep } from '../../index.js';

const CONFLICT = "DO $$ BEGIN RAISE EXCEPTION 'in the way' USING ERRCODE = '40001'; END $$";
const Order = z.object({ line: z.looseObject({ quantity: z.int() }) });
type Order = z.infer<typeof Order>;

let seen: number[];

/** Converts crates into bottles in place, and meets a conflict in its first two runs. */
async function unpack({ line }: Order, manager: EntityManager): Promise<void> {
  line.quantity *= 3;
  seen.push(line.quantity);
  if (seen.length < 3) await manager.query(CONFLICT);
}

const { units } = placesOf(Shelf, { refuse: 'SOLD_OUT' });

@SagaStep('theatre.sell', { payload: Order, action: ({ line }) => move(++line.quantity, units('tea'), null) })
class Sell {
  @OnMovement(Shelf)
  async record(movements: readonly Movement<Shelf, Order>[], manager: EntityManager) {
    for (const { payload } of movements) await unpack(payload, manager);
  }
}

describeOn(postgres, 'after a conflict', (server) => {
  const service = useScriptedService(openOn(server), {}, { providers: [...groupedShelves, Sell] });
  const { call, shelves } = useGroupedShelves(service);
  const payload = { line: { quantity: 2 } };

  beforeEach(() => {
    seen = [];
  });

  it.each(['action', 'compensate'])('the handler of %s gets the original payload', async (op) => {
    const gid = newGid();
    if (op === 'compensate') await service.step(async () => undefined, { gid, payload });
    await service.step((branch) => unpack(branch.payload as Order, branch.manager), { gid, op, payload });
    expect(seen).toEqual([6, 6, 6]);
  });

  it('a grouped handler gets the original payload', async () => {
    shelves().after = async ([first], { manager }) => {
      seen.push(++first!.payload.units);
      if (seen.length < 3) await manager.query(CONFLICT);
    };
    expect(await call({ payload: { units: 2 } })).toBe('succeeded');
    expect(seen).toEqual([3, 3, 3]);
    expect(await service.units()).toBe(8);
  });

  it('a recorder gets the payload as the declared movement has left it', async () => {
    expect(await call({ contract: 'theatre.sell', op: 'action', payload })).toBe('succeeded');
    expect(seen).toEqual([9, 9, 9]);
    expect(await service.units()).toBe(7);
  });
});
