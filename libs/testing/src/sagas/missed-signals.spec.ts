/** Which forms of a wait make a late signal count as missed, which its sender learns from the link in `signal_refused`. */
import { BusinessRejection, type SagaContext } from '@assent/client';
import { type Code, DAY, MINUTE, SagaStage, step } from '../../test/saga-stage.js';

const GUIDE = 'docs/guides/payments.md#a-payment-that-arrives-late';
const stage = SagaStage.forEachTest();

const giveUp = () => Promise.reject(new BusinessRejection('NOT_PAID', 'Not paid in time'));
const paid = (scope: SagaContext) => scope.signal('paid');
const timer = (scope: SagaContext) => scope.sleep(MINUTE);
const refusedWork = (scope: SagaContext) => scope.step('shop.refuse', {});

/** Lets the saga end, and returns the error of a further signal `paid`. */
async function refusalAfterTheEnd(): Promise<string> {
  await stage.coordinator.advance(DAY);
  const error = await stage.signal('paid').catch(String);
  expect(error).toContain('signal_refused');
  return String(error);
}

it.each<[string, Code]>([
  ['has timed out', (saga) => saga.signal('paid', { timeoutMs: MINUTE }).then(giveUp)],
  ['had a timeout, and was ended by a rejection', (saga) => Promise.all([saga.signal('paid', { timeoutMs: DAY }), refusedWork(saga)])],
  ['has lost saga.race to a sleep', (saga) => saga.race({ paid, timer }).then(giveUp)],
  ['has lost Promise.race to a sleep', (saga) => Promise.race([paid(saga), timer(saga)]).then(giveUp)],
  ['has lost to an arm that sleeps and throws', (saga) => saga.race({ paid, timer: (scope) => timer(scope).then(giveUp) })],
  [
    'began after a step of its arm, and has lost to a sleep',
    (saga) => saga.race({ paid: (scope) => step(scope, 'open').then(() => paid(scope)), timer }).then(giveUp),
  ],
  [
    'has lost saga.race to a sleep, after which a step ran',
    async (saga) => [await saga.race({ paid, timer }), await step(saga, 'mail'), await giveUp()],
  ],
  [
    'has lost Promise.race to a sleep, after which a step ran',
    async (saga) => [await Promise.race([paid(saga), timer(saga)]), await step(saga, 'mail'), await giveUp()],
  ],
])('a signal is missed if its wait %s', async (_what, code) => {
  await stage.start(code);
  expect(await refusalAfterTheEnd()).toContain(GUIDE);
});

it.each<[string, Code]>([
  ['has committed after the timeout', (saga) => saga.signal('paid', { timeoutMs: MINUTE }).then(() => 'expired')],
  ['has never waited for it', (saga) => saga.signal('approved', { timeoutMs: MINUTE }).then(giveUp)],
  ['has only looked for it', (saga) => saga.signal('paid', { timeoutMs: 0 }).then(giveUp)],
  ['has waited without a time limit', (saga) => saga.race({ paid, refusedWork })],
  ['has slept before that wait', (saga) => timer(saga).then(() => saga.race({ paid, refusedWork }))],
  ['has slept in the work beside that wait', (saga) => saga.race({ paid, work: (scope) => timer(scope).then(() => refusedWork(scope)) })],
  ['has a sleep that did not win', (saga) => saga.race({ paid, timer, refusedWork })],
  [
    'had a time limit only in an earlier wait',
    (saga) => saga.signal('paid', { timeoutMs: MINUTE }).then(() => saga.race({ paid, refusedWork })),
  ],
])('a signal is not missed if the saga %s', async (_what, code) => {
  await stage.start(code);
  expect(await refusalAfterTheEnd()).not.toContain(GUIDE);
});

it.each<[string, (saga: SagaContext) => Promise<unknown>]>([
  ['committed', (saga) => step(saga, 'ship')],
  ['aborted', refusedWork],
])('a second signal is not missed if the saga has received the first and %s', async (_what, goOn) => {
  await stage.start((saga) => saga.signal('paid', { timeoutMs: DAY }).then(() => goOn(saga)));
  await stage.signal('paid');
  expect(await refusalAfterTheEnd()).not.toContain(GUIDE);
});

it('a signal is missed if a successor has waited for it', async () => {
  await stage.start(async (saga, { isLast }: { isLast?: true }) => {
    await saga.signal('paid', { timeoutMs: MINUTE });
    return isLast ? giveUp() : saga.continueWith({ isLast: true });
  });
  expect(await refusalAfterTheEnd()).toContain(GUIDE);
});
