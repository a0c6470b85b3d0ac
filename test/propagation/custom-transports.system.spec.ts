/** A custom transport runs its handlers on each major version of Nest, whether it subscribes to their results or only awaits them. */
import { setImmediate as nextTurn } from 'node:timers/promises';
import { BehaviorSubject, concat, defer, EMPTY, firstValueFrom, lastValueFrom, type Observable, of, toArray } from 'rxjs';
import type * as QueueService from './support/queue-service.js';
import { loadOnNest, useNest } from './support/versions.js';

const locked = new Error('The row is locked');
const fail = () => Promise.reject(locked);

describe.each([10, 11, 12])('on Nest %i', (major) => {
  const kit = loadOnNest<typeof QueueService>(major, './queue-service.js');
  useNest(major);

  describe.each(kit.SETUPS)('the transport of %s', (setup) => {
    let service: Awaited<ReturnType<typeof kit.startQueueService>>;
    const streamOf = async (work: QueueService.Work) => (await service.deliver('message', work)) as Observable<unknown>;

    beforeAll(async () => {
      service = await kit.startQueueService(setup);
    });
    afterAll(() => service.close());

    it.each([
      ['message', 1],
      ['event', 1],
      ['scoped event', 1],
      ['shared event', 2],
    ])('can acknowledge a %s as soon as it has awaited the handler', async (pattern, handlers) => {
      const finish = jest.fn();
      await service.deliver(pattern, () => nextTurn().then(finish));
      expect(finish).toHaveBeenCalledTimes(handlers);
    });

    it('gets the result of a handler as a plain value', async () => {
      expect(await service.deliver('message', async () => ({ price: 5 }))).toEqual({ price: 5 });
    });

    it.each(['rethrown event', 'rejected message'])('learns from the filter of a %s that it must not acknowledge', async (pattern) => {
      await expect(service.deliver(pattern, fail)).rejects.toBe(locked);
    });

    // Older versions of Nest send such an error as a success, also without Assent.
    if (major === 12)
      it.each(['returned error', 'resolved error'])("does not get a filter's %s as a success", async (pattern) => {
        const replies = (await service.deliver(pattern, fail)) as Observable<unknown>;
        await expect(lastValueFrom(replies)).rejects.toEqual({ status: 'error', message: 'Internal server error' });
      });

    describe.each(['returned error', 'resolved error'])('from the filter for a %s, which replies with what was thrown', (pattern) => {
      const replyFor = (thrown: unknown) => service.deliver(pattern, jest.fn().mockRejectedValue(thrown));

      it('gets a plain value as it is', async () => {
        expect(await replyFor({ inStock: false })).toEqual({ inStock: false });
      });

      it('gets all values of an Observable', async () => {
        const replies = (await replyFor(of(1, 2))) as Observable<unknown>;
        expect(await lastValueFrom(replies.pipe(toArray()))).toEqual([1, 2]);
      });

      it('gets the error that follows the first value of an Observable', async () => {
        const replies = (await replyFor(concat(of(1), defer(fail)))) as Observable<unknown>;
        await expect(lastValueFrom(replies)).rejects.toBe(locked);
      });
    });

    it('can subscribe to the error of a handler, which runs once', async () => {
      const work = jest.fn(fail);
      await expect(lastValueFrom(await streamOf(work))).rejects.toEqual({ status: 'error', message: 'Internal server error' });
      expect(work).toHaveBeenCalledTimes(1);
    });

    it.each([
      [of(1, 2, 3), [1, 2, 3]],
      [of(1), [1]],
      [EMPTY, []],
    ])('gets all values of a returned Observable (%#)', async (source, values) => {
      expect(await lastValueFrom((await streamOf(() => source)).pipe(toArray()))).toEqual(values);
    });

    it('can leave an endless stream', async () => {
      const prices = new BehaviorSubject(5);
      expect(await firstValueFrom(await streamOf(() => prices))).toBe(5);
      expect(prices.observed).toBe(false);
    });
  });
});
