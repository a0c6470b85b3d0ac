/** What must hold on every transport that carries a transaction. */
import { currentContext } from '@assent/client';
import { runRepeatable } from '@assent/context';
import {
  catchError,
  concat,
  EMPTY,
  firstValueFrom,
  lastValueFrom,
  map,
  mergeMap,
  NEVER,
  type Observable,
  of,
  retry,
  Subject,
  toArray,
} from 'rxjs';
import { until } from '../../support/until.js';
import type { Service, Services } from './services.js';
import type { Kit } from './versions.js';

export interface Pair {
  readonly services: Services;
  /** Its `proxy` reaches another service. */
  readonly shop: Service;
}

export function messageRules({ job, reserve, decorated }: Kit, pair: () => Pair): void {
  const send = (payload: object) => pair().shop.proxy.send<unknown>('run', payload);
  const ask = (payload: object) => lastValueFrom(send(payload));
  const order = (work: () => unknown) => pair().services.order(pair().shop, work);
  const tea = job((assent) => reserve(assent));

  it('resumes each order in its own transaction', async () => {
    const place = (item: string) => order(() => lastValueFrom(send(tea).pipe(mergeMap(() => reserve(pair().shop.assent, item)))));
    const orders = await Promise.all([place('cup'), place('pot')]);
    expect(orders).toMatchObject([{ confirmed: ['cup', 'tea'] }, { confirmed: ['pot', 'tea'] }]);
  });

  it('cancels the branch of a decorated handler if its caller throws', async () => {
    const payment = job((assent) => decorated(assent, () => reserve(assent)));
    const placed = await order(() => ask(payment).then(() => Promise.reject(new Error('no address'))));
    expect(placed).toMatchObject({ error: { message: 'no address' }, confirmed: [], cancelled: ['tea'] });
  });

  it('reserves twice for two equal successful messages', async () => {
    const placed = await order(() => firstValueFrom(send(tea)).then(() => ask(tea)));
    expect(placed).toMatchObject({ value: { price: 5 }, confirmed: ['tea', 'tea'] });
  });

  it('gives the same responses with a branch as without one', async () => {
    const price = () => ({ value: 5, currency: 'EUR' });
    const likeKafkaRecords = [price, () => ({ key: 'tea', name: 'Tea' }), () => of(price(), { value: 6 }, 7)];
    for (const response of [
      ...likeKafkaRecords,
      () => 7,
      () => 'text',
      () => null,
      () => undefined,
      () => new Date(0),
      () => of({ a: 1 }, [2]),
    ]) {
      const expected = await lastValueFrom(send(job(response)).pipe(toArray()));
      const withBranch = job((assent) => reserve(assent).then<unknown>(response));
      const { value, confirmed } = await order(() => lastValueFrom(send(withBranch).pipe(toArray())));
      expect({ value, confirmed }).toEqual({ value: expected, confirmed: ['tea'] });
    }
  });

  it('lets an interceptor wrap the reply', async () => {
    const wrapped = job(
      (assent) => reserve(assent),
      map((data) => ({ data })),
    );
    expect(await order(() => ask(wrapped))).toMatchObject({ value: { data: { price: 5 } }, confirmed: ['tea'] });
  });

  it('aborts if an interceptor hides an error after a try', async () => {
    const hidden = job(
      (assent) => reserve(assent).then(() => Promise.reject(new Error('half done'))),
      catchError(() => of('fine')),
    );
    expect(await order(() => ask(hidden))).toMatchObject({ error: { name: 'PropagationError' }, cancelled: ['tea'] });
  });

  it('reserves once if RxJS retries after an error', async () => {
    let runs = 0;
    const flaky = job((assent) => reserve(assent).then(() => (++runs === 1 ? Promise.reject(new Error('busy')) : 'done')));
    const placed = await order(() => lastValueFrom(send(flaky).pipe(retry(1))));
    expect(placed).toMatchObject({ value: 'done', confirmed: ['tea'] });
  });

  it('reserves once if the sender gives up and asks again', async () => {
    expect(await order(cancelledOnce({ job, reserve }, send))).toMatchObject({ confirmed: ['tea'] });
  });

  it('throws the rejection of a branch in the other service', async () => {
    const placed = await order(() => ask(job((assent) => assent.try('stock.soldOut', {}))));
    expect(placed.error).toMatchObject({ name: 'BranchRejectedError', code: 'SOLD_OUT' });
  });

  it('passes on an endless stream without branches', async () => {
    const placed = await order(() => firstValueFrom(send(job(() => concat(of('tick'), NEVER)))));
    expect(placed).toMatchObject({ value: 'tick', status: 'committed' });
  });

  it('allows a lookup in a local transaction, but no branch', async () => {
    const lookup = await order(() => runRepeatable(() => ask(job(() => 'found'))));
    expect(lookup).toMatchObject({ value: 'found' });
    const placed = await order(() => runRepeatable(() => ask(tea)));
    expect(placed).toMatchObject({ error: { name: 'RepeatableWorkError' }, cancelled: ['tea'] });
  });

  it('refuses a message that is not awaited', async () => {
    const placed = await order(
      () =>
        void send(tea)
          .pipe(catchError(() => EMPTY))
          .subscribe(),
    );
    expect(String(placed.error)).toContain("while the message 'run' was running");
    expect(placed.confirmed).toEqual([]);
  });

  it.each(['committed', 'aborted'])('reserves nothing for a message that arrives when the order is %s, and goes on', async (status) => {
    const ended = new Subject<void>();
    let late: Promise<unknown> | undefined;
    const { gid } = await order(() => {
      late = firstValueFrom(ended).then(() => ask(job((assent) => decorated(assent, () => reserve(assent)))));
      if (status === 'aborted') throw new Error('no address');
    });
    ended.next();
    await expect(late).rejects.toBeDefined();
    expect(pair().services.items('try', gid)).toEqual([]);
    expect(await order(() => ask(tea))).toMatchObject({ confirmed: ['tea'] });
  });

  it('carries nothing in an event or a message from outsideTransaction', async () => {
    const seen: unknown[] = [];
    const look = job(() => seen.push(currentContext()?.gid));
    const { assent, proxy } = pair().shop;
    const placed = await order(async () => {
      assent.outsideTransaction(() => proxy.emit('happened', look));
      await assent.outsideTransaction(() => ask(look));
      await lastValueFrom(assent.outsideTransaction(() => send(look)).pipe(mergeMap(() => reserve(assent))));
    });
    await until('the event has arrived', () => seen.length === 3);
    expect(seen).toEqual([undefined, undefined, undefined]);
    expect(placed.confirmed).toEqual(['tea']);
  });
}

/** Returns work whose request is cancelled after its try and repeated in the same tick, as with RxJS's `timeout` and `retry`. */
export function cancelledOnce({ job, reserve }: Pick<Kit, 'job' | 'reserve'>, send: (payload: object) => Observable<unknown>) {
  const tried = new Subject<void>();
  const slow = job((assent) => reserve(assent).finally(() => tried.next()));
  return () => {
    const first = send(slow).subscribe();
    return firstValueFrom(tried).then(() => {
      first.unsubscribe();
      return lastValueFrom(send(slow));
    });
  };
}
