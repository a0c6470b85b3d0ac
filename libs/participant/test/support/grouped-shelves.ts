/** A TCC branch and a step with grouped handlers, which take units from shelves and record each call in the table `effect`. */
import { Injectable } from '@nestjs/common';
import { MoreThanOrEqual } from 'typeorm';
import { z } from 'zod';
import { until } from '../../../../test/support/until.js';
import { Groups } from '../../src/features/movements/index.js';
import {
  Action,
  BusinessRejection,
  Cancel,
  Compensate,
  Confirm,
  type GroupContext,
  type GroupedCall,
  SagaStep,
  TccBranch,
  Try,
} from '../../src/index.js';
import { Latch } from './latch.js';
import { type CallWords, newGid } from './running-service.js';
import { type ScriptedService, Shelf } from './scripted-service.js';

const Line = z.object({ sku: z.string().default('tea'), units: z.int().default(1) });
export type Calls = GroupedCall<z.output<typeof Line>>[];

@Injectable()
export class Shelves {
  /** Every list that a handler has received, including those that were rolled back. */
  lists: Calls[] = [];
  /** Runs at the end of each handler, and supplies its result. */
  after: ((calls: Calls, group: GroupContext) => unknown) | undefined;

  async take(calls: Calls, group: GroupContext, factor: 1 | 0 | -1): Promise<unknown> {
    this.lists.push(calls);
    const { manager } = group;
    const totals = new Map<string, number>();
    for (const { payload } of calls) totals.set(payload.sku, (totals.get(payload.sku) ?? 0) + factor * payload.units);
    for (const [sku, units] of totals) {
      const { affected } = await manager.decrement(Shelf, { sku, units: MoreThanOrEqual(units) }, 'units', units);
      if (affected === 0) throw new BusinessRejection('SOLD_OUT', `There are not ${units} of ${sku}.`);
    }
    const values = calls.flatMap(({ gid, branch, op }) => [gid, branch, op]);
    await manager.query(`INSERT INTO effect (gid, branch, op) VALUES ${calls.map(() => '(?, ?, ?)').join(', ')}`, values);
    return this.after?.(calls, group);
  }
}

@TccBranch('theatre.hold', { payload: Line, grouped: true })
export class HoldUnits {
  constructor(private readonly shelves: Shelves) {}

  @Try()
  hold(calls: Calls, group: GroupContext) {
    return this.shelves.take(calls, group, 1);
  }

  @Confirm()
  sell(calls: Calls, group: GroupContext) {
    return this.shelves.take(calls, group, 0);
  }

  @Cancel()
  release(calls: Calls, group: GroupContext) {
    return this.shelves.take(calls, group, -1);
  }
}

@SagaStep('theatre.take', { payload: Line, grouped: true })
export class TakeUnits {
  constructor(private readonly shelves: Shelves) {}

  @Action()
  take(calls: Calls, group: GroupContext) {
    return this.shelves.take(calls, group, 1);
  }

  @Compensate()
  putBack(calls: Calls, group: GroupContext) {
    return this.shelves.take(calls, group, -1);
  }
}

export const groupedShelves = [Shelves, HoldUnits, TakeUnits];

/** Returns the means to call these contracts in the tests of the enclosing `describe`. */
export function useGroupedShelves(service: ScriptedService) {
  const shelves = () => service.app.get(Shelves);
  beforeEach(async () => {
    Object.assign(shelves(), { lists: [], after: undefined });
    await service.dataSource.query('DELETE FROM effect');
  });
  /** Repeats a call that is busy, as the coordinator does. Returns `succeeded`, `failed` or the code of the rejection. */
  const call = async (words: Partial<CallWords> = {}): Promise<string> => {
    const whole = { gid: newGid(), ...words };
    let end = 'busy';
    await until('the call has ended', async () => {
      end = await callOnce(whole);
      return end !== 'busy';
    });
    return end;
  };
  const callOnce = async (words: Partial<CallWords>): Promise<string> => {
    const { status, body } = await service.call(async () => undefined, { contract: 'theatre.hold', op: 'try', ...words });
    return { 204: 'succeeded', 409: String(body.code), 425: 'busy' }[status] ?? 'failed';
  };
  const together = (all: readonly Partial<CallWords>[]) => atOnce(all.map((words) => () => call(words)));
  return { shelves, call, callOnce, together };
}

/** Makes the calls reach their queues in the same turn of the event loop. */
export async function atOnce<Answer>(calls: readonly (() => Promise<Answer>)[]): Promise<Answer[]> {
  const goOn = new Latch();
  const { answer } = Groups.prototype;
  const held = jest.spyOn(Groups.prototype, 'answer').mockImplementation(async function (this: Groups, ...given) {
    if (held.mock.calls.length === calls.length) goOn.open();
    await goOn.opened;
    return answer.apply(this, given);
  });
  return Promise.all(calls.map((call) => call())).finally(() => held.mockRestore());
}
