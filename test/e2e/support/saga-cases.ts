/** Saga functions that users of workflow engines commonly write, with the outcome that each must have on a coordinator and in `playSaga`. */
import { randomUUID } from 'node:crypto';
import { BusinessRejection, type CodeStepOptions, type SagaContext, StepFailedError, StepRefusedError } from '@assent/participant';
import { z } from 'zod';

/** The payload of the only contract, `shop.op`, which tells the participant what to do. */
export interface Job {
  readonly refuse?: string;
  readonly returns?: unknown;
  readonly resultBytes?: number;
  /** The participant responds with "pending" until the test completes the step. */
  readonly isSlow?: true;
  readonly [other: string]: unknown;
}

export interface SagaCase {
  readonly name: string;
  readonly code: (saga: SagaContext, input: never) => Promise<unknown>;
  readonly payload?: object;
  readonly schema?: z.ZodType;
  /** By the id of a slow step: the entry after whose end it is completed. Other slow steps never are. */
  readonly completes?: Readonly<Record<string, string>>;
  readonly signals?: readonly { readonly name: string; readonly payload: object }[];
  readonly policy?: string;
  /** `effects` lists what remains after all compensations, in alphabetical order. */
  readonly expected:
    | { readonly result: unknown; readonly effects: readonly string[] }
    | { readonly code: string; readonly message?: RegExp }
    | { readonly changed: RegExp };
}

/** What has taken effect and has not been undone, by gid. */
export const effects = new Map<string, Set<string>>();

export function effectsOf(gid: string): Set<string> {
  if (!effects.has(gid)) effects.set(gid, new Set());
  return effects.get(gid)!;
}

/** What the participant does with a job. A child saga passes the gid of its parent as `of`. */
export function work(job: Job, { gid, branch }: { readonly gid: string; readonly branch: string }): unknown {
  if (job.refuse !== undefined) throw new BusinessRejection(job.refuse, `${branch} says no`);
  effectsOf(typeof job.of === 'string' ? job.of : gid).add(branch);
  if (job.resultBytes !== undefined) return 'x'.repeat(job.resultBytes);
  return job.echo === undefined ? job.returns : job;
}

export function undoWork(job: Job, { gid, branch }: { readonly gid: string; readonly branch: string }): void {
  effectsOf(typeof job.of === 'string' ? job.of : gid).delete(branch);
}

const step = (saga: SagaContext, id: string, job: Job = {}, options: CodeStepOptions = {}) => saga.step('shop.op', job, { id, ...options });
const codeOf = (error: unknown) => (error instanceof StepFailedError || error instanceof StepRefusedError ? error.code : 'another error');
const HOUR = 3_600_000;

/** A payment provider that remembers idempotency keys. With `timesOut`, it takes the money but responds with an error the first time. */
function payByCard(saga: SagaContext, behaviour: 'works' | 'timesOut', options = {}) {
  const charge = ({ key }: { readonly key: string }) => {
    const isRepeat = effectsOf('provider').has(key);
    effectsOf('provider').add(key);
    if (!isRepeat) effectsOf(saga.gid).add('charge');
    if (!isRepeat && behaviour === 'timesOut') throw new Error('504 from the provider');
    return { id: 'charge', at: new Date(0) };
  };
  return saga.run('card', charge, { undo: ({ id }) => effectsOf(saga.gid).delete(id), ...options });
}

export async function reserveAll({ of, ids }: { readonly of: string; readonly ids: readonly string[] }, saga: SagaContext) {
  return (await Promise.all(ids.map((id) => step(saga, id, { of, ...(id === 'gone' && { refuse: 'SOLD_OUT' }) })))).length;
}

/** Stands for a rule that depends on the time, such as "in the future": it accepts each offer only once. */
const usedOffers = new Set<string>();
const unusedOffer = z.string().refine((offer) => usedOffers.size < usedOffers.add(offer).size);
const price = z.object({
  cents: z.number().transform((euros) => euros * 100),
  currency: z.string().default('EUR'),
  at: z.coerce.date(),
  offer: unusedOffer,
});

const data: readonly SagaCase[] = [
  {
    name: 'passes dollar signs in a payload unchanged',
    code: (saga) => step(saga, 'mail', { echo: 'pa$$word, $$$, a$&b' }),
    expected: { result: { echo: 'pa$$word, $$$, a$&b' }, effects: ['mail'] },
  },
  {
    name: 'keeps the output of its schema when the schema would no longer accept the payload',
    schema: price,
    get payload() {
      return { cents: 12, at: new Date().toISOString(), offer: randomUUID() };
    },
    code: async (saga, { at, cents, currency }: z.infer<typeof price>) => {
      await saga.sleep(new Date(at.getTime() + 1));
      return step(saga, 'charge', { echo: { cents, currency } });
    },
    expected: { result: { echo: { cents: 1_200, currency: 'EUR' } }, effects: ['charge'] },
  },
  {
    name: 'receives empty objects and null as results',
    code: async (saga) => [
      await step(saga, 'a', { returns: {} }),
      (await step(saga, 'b', { returns: null })) === null,
      (await step(saga, 'c')) === undefined,
    ],
    expected: { result: [{}, true, true], effects: ['a', 'b', 'c'] },
  },
  {
    name: 'is stopped by a date in a value, which it would receive as text',
    code: (saga) => saga.value('ends', () => new Date(0)),
    expected: { changed: /ends.* contains a Date/ },
  },
  {
    name: 'receives a large number that it has recorded itself as a number in every run',
    code: async (saga) => step(saga, 'a', { echo: typeof (await saga.value('large', () => 2 ** 70)) }),
    expected: { result: { echo: 'number' }, effects: ['a'] },
  },
  {
    name: 'may send a payload of 100 kB',
    code: async (saga) => step(saga, 'a', { text: 'x'.repeat(100_000), returns: 1 }),
    expected: { result: 1, effects: ['a'] },
  },
  {
    name: 'aborts when its results exceed the size of the history',
    policy: 'standard',
    code: async (saga) => {
      for (let n = 0; n < 20; n += 1) await step(saga, `s${n}`, { resultBytes: 60_000 });
    },
    expected: { code: 'history_too_large' },
  },
  {
    name: 'does not count a rejection from a run that has not reached its recorded steps',
    code: async (saga) => {
      if (effectsOf(saga.gid).has('reserve')) throw new BusinessRejection('SOLD_OUT', 'the last one is gone');
      await step(saga, 'reserve');
    },
    expected: { changed: /reserve.* has run, but the function does not come to it/ },
  },
  {
    name: 'fails if it puts the time into a payload',
    code: (saga) => Promise.all([step(saga, 'a', { at: Date.now() }), saga.sleep(5)]),
    expected: { changed: /has run with other content/ },
  },
  {
    name: 'keeps the error of a value that it has caught, even if the callback works later',
    code: async (saga) => {
      const read = () => (effectsOf(saga.gid).has('charge') ? 110 : Promise.reject(new Error('no rate')));
      return step(saga, 'charge', { echo: await saga.value('rate', read, { errors: [Error] }).catch(({ message }: Error) => message) });
    },
    expected: { result: { echo: 'no rate' }, effects: ['charge'] },
  },
  {
    name: 'gets the class of the error of a value in every run',
    code: async (saga) => {
      const value = saga.value('v', () => BigInt('?'), { errors: [SyntaxError] });
      return step(saga, 'a', { echo: await value.catch((error) => error instanceof SyntaxError) });
    },
    expected: { result: { echo: true }, effects: ['a'] },
  },
];

const concurrency: readonly SagaCase[] = [
  {
    name: 'sees the timer win against a slow approval',
    completes: { approve: 'sleep' },
    code: async (saga) => {
      const approval = step(saga, 'approve', { isSlow: true });
      const winner = await Promise.race([approval.then(() => 'approved'), saga.sleep(20).then(() => 'late')]);
      await approval;
      return winner;
    },
    expected: { result: 'late', effects: ['approve'] },
  },
  {
    name: 'sees a quick charge win against a timer, and does not wait for the timer',
    code: (saga) => Promise.race([saga.sleep(HOUR).then(() => 'timeout'), step(saga, 'charge').then(() => 'paid')]),
    expected: { result: 'paid', effects: ['charge'] },
  },
  {
    name: 'is aborted and refunded if it abandons a charge that has lost a race',
    code: (saga) => Promise.race([saga.sleep(20), step(saga, 'charge', { isSlow: true })]),
    expected: { code: 'handler_invalid', message: /"charge" lost a race/ },
  },
  {
    name: 'runs a chain that it does not await to its end',
    code: async (saga) => {
      const chain = async () => {
        for (const id of ['reserve', 'charge', 'pack', 'label', 'ship', 'mail']) await step(saga, id);
      };
      void chain();
      return 'started';
    },
    expected: { result: 'started', effects: ['charge', 'label', 'mail', 'pack', 'reserve', 'ship'] },
  },
  {
    name: 'aborts, without ending the process, if it awaits a rejected Promise.all late',
    code: async (saga) => {
      const reserved = Promise.all([step(saga, 'tea'), step(saga, 'cake', { refuse: 'SOLD_OUT' })]);
      await step(saga, 'a');
      await step(saga, 'b');
      await reserved;
    },
    expected: { code: 'SOLD_OUT' },
  },
  {
    name: 'does not reach its pivot after a rejection that it has not awaited',
    code: async (saga) => {
      void step(saga, 'charge', { refuse: 'NO_FUNDS' });
      await step(saga, 'reserve');
      await step(saga, 'ship', {}, { pivot: true });
    },
    expected: { code: 'NO_FUNDS' },
  },
  {
    name: 'keeps the numbered ids of parallel chains apart',
    code: (saga) => {
      const handle = async (sku: string) => {
        try {
          await saga.step('shop.op', { sku, ...(sku === 'cake' && { refuse: 'SOLD_OUT' }) });
        } catch {
          return saga.step('shop.op', { returns: `sorry ${sku}` });
        }
        await saga.step('shop.op', { pack: sku });
        return saga.step('shop.op', { returns: `packed ${sku}` });
      };
      return Promise.all(['tea', 'cake', 'jam'].map(handle));
    },
    expected: {
      result: ['packed tea', 'sorry cake', 'packed jam'],
      effects: ['', '-3', '-4', '-5', '-6', '-7', '-8'].map((n) => `shop.op${n}`),
    },
  },
  {
    name: 'reports the rejection inside the error of Promise.any',
    code: (saga) => Promise.any([step(saga, 'visa', { refuse: 'NO_FUNDS' }), step(saga, 'cash', { refuse: 'NO_FUNDS' })]),
    expected: { code: 'NO_FUNDS' },
  },
  {
    name: 'is rejected at once if it requests a step inside a value',
    code: (saga) => saga.value('v', () => step(saga, 'a')),
    expected: { code: 'handler_invalid', message: /saga.value cannot use the saga/ },
  },
];

const waiting: readonly SagaCase[] = [
  {
    name: 'continues at once after a sleep until a moment that has passed',
    code: async (saga) => [await saga.sleep(-285), await saga.sleep(new Date(0)), await step(saga, 'a')].length,
    expected: { result: 3, effects: ['a'] },
  },
  {
    name: 'aborts at once, and names the sleep, if it would sleep past its deadline',
    policy: 'standard',
    code: async (saga) => [await step(saga, 'a'), await saga.sleep(60_000, { id: 'nap' })],
    expected: { code: 'deadline', message: /nap.*deadlineMs/ },
  },
  {
    name: 'receives signals in order, also after its pivot, and nothing after a timeout',
    signals: [1, 2].map((n) => ({ name: 'scanned', payload: { n } })),
    code: async (saga) => {
      await step(saga, 'ship', {}, { pivot: true });
      return [await saga.signal('scanned'), await saga.signal('scanned'), (await saga.signal('scanned', { timeoutMs: 10 })) ?? 'none'];
    },
    expected: { result: [{ n: 1 }, { n: 2 }, 'none'], effects: ['ship'] },
  },
  {
    name: 'is rejected if it waits twice for one signal',
    code: (saga) => Promise.race([saga.signal('go'), saga.signal('go')]),
    expected: { code: 'handler_invalid', message: /still open/ },
  },
  {
    name: 'replaces a step that has timed out, which is compensated',
    code: async (saga) => [
      await step(saga, 'card', { isSlow: true }, { timeoutMs: 50 }).catch(codeOf),
      await step(saga, 'invoice', { returns: 1 }),
    ],
    expected: { result: ['timed_out', 1], effects: ['invoice'] },
  },
  {
    name: 'undoes one step and commits the others',
    code: async (saga) => {
      const hotel = step(saga, 'hotel');
      await Promise.all([hotel, step(saga, 'flight')]);
      await saga.undo(hotel);
      return saga.patched('better-hotel') && step(saga, 'hostel', { returns: 'booked' });
    },
    expected: { result: 'booked', effects: ['flight', 'hostel'] },
  },
];

const inlineAndChildren: readonly SagaCase[] = [
  {
    name: 'charges a card once although the provider times out',
    policy: 'standard',
    code: (saga) => payByCard(saga, 'timesOut'),
    expected: { result: { id: 'charge', at: '1970-01-01T00:00:00.000Z' }, effects: ['charge'] },
  },
  {
    name: 'refunds a charge whose outcome is unknown',
    code: (saga) => payByCard(saga, 'timesOut', { attempts: 1 }),
    expected: { code: 'attempts_exhausted' },
  },
  {
    name: 'cancels a charge by its key if the provider can',
    code: (saga) => {
      const undoUnknown = ({ key }: { key: string }) => effectsOf('provider').has(key) && effectsOf(saga.gid).delete('charge');
      return payByCard(saga, 'timesOut', { attempts: 1, undo: () => undefined, undoUnknown }).catch(codeOf);
    },
    expected: { result: 'attempts_exhausted', effects: [] },
  },
  {
    name: 'refunds a charge when a later step is rejected',
    code: async (saga) => [await step(saga, 'seat'), await payByCard(saga, 'works'), await step(saga, 'hotel', { refuse: 'FULL' })],
    expected: { code: 'FULL' },
  },
  {
    name: 'runs inline steps as its pivot and after it',
    code: async (saga) => [await saga.run('a', () => 1, { pivot: true }), await saga.run('b', () => 2, { undo: 'none' })],
    expected: { result: [1, 2], effects: [] },
  },
  {
    name: 'commits its children',
    code: (saga) => Promise.all([['a', 'b'], ['c']].map((ids) => saga.child('shop.reserveAll', { of: saga.gid, ids }))),
    expected: { result: [2, 1], effects: ['a', 'b', 'c'] },
  },
  {
    name: 'undoes all children if one is rejected',
    code: (saga) => Promise.all([['a'], ['b', 'gone']].map((ids) => saga.child('shop.reserveAll', { of: saga.gid, ids }))),
    expected: { code: 'SOLD_OUT' },
  },
  {
    name: 'is aborted and undone if it calls another saga as a step',
    code: async (saga) => [await step(saga, 'reserve'), await saga.step('shop.reserveAll', { of: saga.gid, ids: ['a'] })],
    expected: { code: 'handler_invalid', message: /is a saga and not a step/ },
  },
];

export const sagaCases: readonly SagaCase[] = [...data, ...concurrency, ...waiting, ...inlineAndChildren];
