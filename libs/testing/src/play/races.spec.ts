/** A race does not stop a step. These tables list the idioms that abandon a step, and the correct ones that must not be mistaken for them. */
import type { SagaContext } from '@assent/client';
import { captureWarnings } from '../../../../test/support/warnings.js';
import { underRules } from '../../test/earlier-rules.js';
import { playSaga } from '../index.js';

captureWarnings('lost a race against a sleep or a signal', 'was dropped at the return');

type Code = (saga: SagaContext) => Promise<unknown>;

const done = () => undefined;
const charge = (saga: SagaContext) => saga.step('pay.charge', {});
const job = (saga: SagaContext, n: number) => saga.step('shop.job', { n }, { id: `job${n}` });
const jobs = [1, 2, 3, 4, 5];

/** The charge takes ten seconds, and the signal `cancel` arrives after two. */
function play(code: Code) {
  const takesMs = { 'pay.charge': 10_000, job1: 900, job2: 100, job3: 500, job4: 50, job5: 300 };
  const fakes = { 'pay.charge': done, 'shop.job': done, 'mail.send': done };
  return playSaga((_payload: object, saga: SagaContext) => code(saga), {}, fakes, {
    policy: 'patient',
    takesMs,
    signals: [{ name: 'cancel', afterMs: 2_000 }],
  });
}

async function timeout(saga: SagaContext): Promise<never> {
  await saga.sleep(1_000);
  throw new Error('too slow');
}

async function checkOut(saga: SagaContext): Promise<string> {
  await saga.step('mail.send', {});
  await charge(saga);
  return 'paid';
}

function semaphore(size: number) {
  const waiting: (() => void)[] = [];
  let running = 0;
  return async (work: () => Promise<unknown>) => {
    if (running < size) running += 1;
    else await new Promise<void>((resolve) => waiting.push(resolve));
    await work();
    const next = waiting.shift();
    if (next === undefined) running -= 1;
    else next();
  };
}

it.each<[string, Code]>([
  ['a sleep', (saga) => Promise.race([charge(saga), saga.sleep(1_000)])],
  ['a sleep that is listed first', (saga) => Promise.race([saga.sleep(1_000), charge(saga)])],
  ['a signal', (saga) => Promise.race([charge(saga), saga.signal('cancel')])],
  ['the timeout of a wait', (saga) => Promise.race([charge(saga), saga.signal('other', { timeoutMs: 500 })])],
  ['a sleep, both with "then"', (saga) => Promise.race([charge(saga).then(() => 'paid'), saga.sleep(1_000).then(() => 'late')])],
  ['a sleep, with "catch" and "finally"', (saga) => Promise.race([charge(saga).catch(done).finally(done), saga.sleep(1_000)])],
  ['a helper that throws after a sleep', (saga) => Promise.race([charge(saga), timeout(saga)]).catch(done)],
  ['a sleep, inside a helper', (saga) => Promise.race([checkOut(saga), saga.sleep(1_000)])],
  ['a helper, inside another helper', (saga) => Promise.race([checkOut(saga), timeout(saga)]).catch(done)],
  ['a sleep in Promise.any', (saga) => Promise.any([charge(saga), saga.sleep(1_000)])],
  ['a sleep, inside Promise.all', (saga) => Promise.race([Promise.all([job(saga, 2), charge(saga)]), saga.sleep(1_000)])],
  ['the earlier of a sleep and a signal', (saga) => Promise.race([charge(saga), Promise.race([saga.sleep(5_000), saga.signal('cancel')])])],
  ['a sleep, as an inline step', (saga) => Promise.race([saga.run('pay.charge', done, { undo: done }), saga.sleep(1_000)])],
  ['a sleep that ends Promise.all with an error', (saga) => Promise.all([charge(saga), timeout(saga)]).catch(done)],
  [
    'a sleep in a handwritten race',
    (saga) => {
      const [paid, late] = [charge(saga), saga.sleep(1_000)];
      return new Promise((resolve, reject) => {
        paid.then(resolve, reject);
        late.then(resolve, reject);
      });
    },
  ],
  [
    'a sleep before the pivot',
    async (saga) => {
      await Promise.race([charge(saga), saga.sleep(1_000)]);
      await saga.step('mail.send', {}, { pivot: true });
    },
  ],
  [
    'a sleep before further steps',
    async (saga) => {
      await Promise.race([charge(saga), saga.sleep(1_000)]);
      await saga.sleep(60_000);
      await saga.step('mail.send', {});
    },
  ],
])('aborts and compensates a charge that has lost against %s', async (_what, code) => {
  const { status, rejection, undone } = await play(code);
  expect([status, rejection?.code]).toEqual(['aborted', 'handler_invalid']);
  expect(rejection?.message).toContain('"pay.charge" lost a race against a sleep or a signal');
  expect(undone).toContain('pay.charge');
});

it.each<[string, Code]>([
  ['a step that beats a sleep', (saga) => Promise.race([charge(saga), saga.sleep(60_000)])],
  ['a step that beats a helper with a sleep', (saga) => Promise.race([job(saga, 2), timeout(saga)])],
  ['a step that beats a signal', (saga) => Promise.race([job(saga, 1), saga.signal('cancel')])],
  ['a race of a signal and a sleep', (saga) => Promise.race([saga.signal('cancel'), saga.sleep(60_000)])],
  ['a race among steps', (saga) => Promise.any([charge(saga), job(saga, 1)])],
  ['Promise.all of a step and a sleep', (saga) => Promise.all([charge(saga), saga.sleep(1_000)])],
  ['Promise.allSettled of a step and a helper that throws', (saga) => Promise.allSettled([charge(saga), timeout(saga)]).then(done)],
  [
    'a helper that returns Promise.all of sleeps to its caller',
    async (saga) => {
      const rest = async () => Promise.all([saga.sleep(1), saga.sleep(2)]);
      const work = async () => [await rest(), await charge(saga)];
      await work();
    },
  ],
  ['a step with a timeout', (saga) => saga.step('pay.charge', {}, { timeoutMs: 1_000 }).catch(done)],
  [
    'a loser that is awaited again',
    async (saga) => {
      const paid = charge(saga);
      await Promise.race([paid.then(() => true), saga.sleep(1_000)]);
      await paid;
    },
  ],
  [
    'a losing helper that is awaited again',
    async (saga) => {
      const paid = checkOut(saga);
      await Promise.race([paid, saga.signal('cancel')]);
      return paid;
    },
  ],
  [
    'a loser that is undone',
    async (saga) => {
      const paid = charge(saga);
      await Promise.race([paid, saga.sleep(1_000)]);
      await saga.undo(paid);
    },
  ],
  [
    'a reminder loop',
    async (saga) => {
      const paid = charge(saga).then(() => true);
      while ((await Promise.race([paid, saga.sleep(3_000)])) !== true) await saga.step('mail.send', {});
    },
  ],
  [
    'a reminder beside a step',
    async (saga) => {
      const paid = charge(saga);
      void saga.sleep(1_000).then(() => saga.step('mail.send', {}));
      await paid;
    },
  ],
  [
    'a pool of workers',
    (saga) => {
      const queue = [...jobs];
      const work = async () => {
        for (let n = queue.shift(); n !== undefined; n = queue.shift()) await job(saga, n);
      };
      return Promise.all([work(), work()]);
    },
  ],
  [
    'a pool with a semaphore',
    (saga) => {
      const limit = semaphore(2);
      return Promise.all(jobs.map((n) => limit(() => job(saga, n))));
    },
  ],
  ...[0, 200].map((sleepMs): [string, Code] => [
    `a pool with Promise.race whose jobs sleep ${sleepMs} ms`,
    async (saga) => {
      const running = new Set<Promise<unknown>>();
      for (const n of jobs) {
        const work = sleepMs === 0 ? job(saga, n) : job(saga, n).then(() => saga.sleep(sleepMs));
        const tracked: Promise<unknown> = work.then(() => running.delete(tracked));
        running.add(tracked);
        if (running.size === 2) await Promise.race(running);
      }
      await Promise.all(running);
    },
  ]),
])('commits %s', async (_what, code) => {
  expect(await play(code)).toMatchObject({ status: 'committed' });
});

it('fails for a step that is abandoned after the pivot, where the saga would be parked', async () => {
  const code: Code = async (saga) => {
    await saga.step('mail.send', {}, { pivot: true });
    await Promise.race([charge(saga), saga.sleep(1_000)]);
  };
  await expect(play(code)).rejects.toThrow(/has committed the saga.*lost a race/);
});

it.each<[string, (saga: SagaContext, remind: () => Promise<void>) => void]>([
  ['without a handler', (_saga, remind) => void remind()],
  ['with "catch"', (_saga, remind) => void remind().catch(done)],
])('keeps the sleep of an async function that was started %s, under the earlier rules only', async (_what, start) => {
  const code: Code = async (saga) =>
    start(saga, async () => {
      await saga.sleep(5_000);
      await saga.step('mail.send', {});
    });
  expect(await play(code)).toMatchObject({ status: 'committed', steps: [], sleptMs: 0 });
  expect((await underRules(1, () => play(code))).steps.map(({ id }) => id)).toEqual(['mail.send']);
});

it('drops a sleep that has lost a race, even while a listener for a signal is running', async () => {
  const { status, sleptMs } = await play(async (saga) => {
    const listen = async () => saga.progress(await saga.signal('note'));
    void listen();
    await Promise.race([charge(saga), saga.sleep(3_600_000).then(() => 'late')]);
  });
  expect([status, sleptMs]).toEqual(['committed', 0]);
});
