/** The option `mistakes`, and the field `parked` of a result. */
import { AssentClient, BusinessRejection, type SagaContext } from '@assent/client';
import { createParticipant } from '@assent/participant/standalone';
import { z } from 'zod';
import { type Code, MINUTE, onlyWarning, SagaStage, step } from '../../test/saga-stage.js';
import { playSaga } from '../index.js';

const stage = SagaStage.forEachTest();
const assent = new AssentClient({ coordinator: stage.coordinator });
const park = { mistakes: 'park' } as const;
const LARGE = 'x'.repeat(70_000);

const afterCharge =
  (rest: (saga: SagaContext) => unknown): Code =>
  async (saga) => {
    await step(saga, 'charge');
    return rest(saga);
  };
const slip = (saga: SagaContext) => saga.step('shop.do', { amount: Number.NaN });
const upload = (saga: SagaContext, result: string) =>
  saga.run('upload', () => stage.effects.push('+upload') && result, { undo: () => void stage.effects.push('-upload') });

/** The kit fails the first wait that meets a refusal by the library. */
async function tenMinutesLater() {
  await stage.coordinator.advance(MINUTE).catch((error: Error) => expect(error.message).toContain('is stopped by'));
  await stage.coordinator.advance(9 * MINUTE);
  return stage.state();
}

describe("with mistakes: 'park'", () => {
  it.each<[string, string, (saga: SagaContext) => unknown]>([
    ['a repeated id', 'handler_invalid', (saga) => step(saga, 'again', { id: 'shop.do' })],
    ['a payload that is not JSON', 'handler_invalid', slip],
    ['a value that is not JSON', 'handler_invalid', (saga) => saga.value('total', () => 1n)],
    ['a side effect', 'handler_invalid', () => assent.saga('other').step('shop.do', {}).run()],
    ['a result that is too large', 'result_invalid', () => LARGE],
    ['what only the coordinator finds', 'handler_invalid', (saga) => saga.child('flows.main', {}, { compensate: 'none', attempts: 1 })],
  ])('%s compensates nothing, and a rollback of the deployment rescues the saga', async (_what, code, mistake) => {
    const right = afterCharge((saga) => saga.signal('go').then(() => 'done'));
    await stage.deploy(right, { ...park, version: 1 });
    await assent.handle('flows.main').run({}, { key: 'ada', wait: 'suspended' });
    await stage.deploy(
      afterCharge((saga) => saga.signal('go').then(() => mistake(saga))),
      { ...park, version: 2 },
    );
    await assent.signal({ saga: 'flows.main', key: 'ada' }, 'go');
    const { status, parked } = await tenMinutesLater();
    expect({ status, parked }).toEqual({ status: 'active', parked: { code: 'strict_refusal', message: expect.stringContaining(code) } });
    await stage.repair(right, { version: 1 });
    const end = await stage.end();
    expect([end.result, end.parked, stage.effects]).toEqual(['done', undefined, ['+charge']]);
  });

  it.each<[string, (saga: SagaContext, result: string) => Promise<unknown>]>([
    ['alone', upload],
    [
      'in a race',
      (saga, result) =>
        saga.race({
          held: (arm) => step(arm, 'seat').then(() => arm.signal('never')),
          sent: (arm) => arm.sleep(1_000).then(() => upload(arm, result)),
        }),
    ],
  ])('an inline step whose result is too large stays in effect %s, until its callback is corrected', async (_where, work) => {
    await stage.start(
      afterCharge((saga) => work(saga, LARGE)),
      park,
    );
    expect((await tenMinutesLater()).parked).toMatchObject({ branch: 'upload', message: expect.stringContaining('result_invalid') });
    expect(stage.effects.filter((effect) => effect !== '+seat')).toEqual(['+charge', '+upload']);
    await stage.repair(afterCharge((saga) => work(saga, 'small')));
    expect((await stage.end()).status).toBe('committed');
    expect(stage.effects).not.toContain('-upload');
  });

  it('a result_invalid that the function catches compensates only its step', async () => {
    await stage.start(
      afterCharge((saga) => upload(saga, LARGE).catch(({ code }: { code: string }) => code)),
      park,
    );
    expect((await stage.end()).result).toBe('result_invalid');
    // The action runs again with the same key, to get the result for its compensation.
    expect(stage.effects).toEqual(['+charge', '+upload', '+upload', '-upload']);
  });

  it('the mistake of a child that had recorded nothing parks the parent, which must then catch it', async () => {
    const family =
      (onError?: () => string): Code<{ isChild?: true }> =>
      (saga, { isChild }) =>
        isChild ? slip(saga) : step(saga, 'charge').then(() => saga.child('flows.main', { isChild: true }).catch(onError));
    await stage.start(family(), park);
    expect((await tenMinutesLater()).parked?.message).toContain('catch it');
    await stage.repair(family(() => 'caught'));
    expect([(await stage.end()).result, stage.effects]).toEqual(['caught', ['+charge']]);
  });

  it('a successor is parked although it has recorded nothing', async () => {
    await stage.start((saga, { month }: { month?: number }) => (month ? slip(saga) : saga.continueWith({ month: 2 })), park);
    expect(await tenMinutesLater()).toMatchObject({ chain: { number: 2 }, parked: { code: 'strict_refusal' } });
  });

  it.each<[string, string, Code, object?]>([
    ['a saga that has recorded nothing', 'handler_invalid', slip],
    [
      'a first response that the coordinator refuses',
      'handler_invalid',
      (saga) => saga.child('flows.main', {}, { compensate: 'none', attempts: 1 }),
    ],
    ['a rejection', 'NO', afterCharge(() => Promise.reject(new BusinessRejection('NO', 'The shop says no')))],
    ['an invalid payload', 'payload_invalid', slip, { payload: z.object({ id: z.string() }) }],
  ])('%s still aborts', async (_what, code, saga, options = {}) => {
    await stage.start(saga, { ...park, ...options });
    expect((await stage.end()).cause?.code).toBe(code);
  });
});

it.each([
  [undefined, onlyWarning("mistakes: 'park'")],
  ['abort' as const, []],
])('aborts with mistakes: %s, and names the option only if it is missing', async (mistakes, warnings) => {
  await stage.start(afterCharge(slip), { mistakes });
  expect((await stage.end()).cause?.code).toBe('handler_invalid');
  expect(stage.effects).toEqual(['+charge', '-charge']);
  expect(stage.warnings).toEqual(warnings);
});

it("takes the participant's option, unless the saga has its own", async () => {
  const logger = { info() {}, warn() {}, error() {} };
  const other = createParticipant({ name: 'other', coordinator: stage.coordinator, logger, ...park });
  const code = (_: object, saga: SagaContext) => step(saga, 'charge').then(() => slip(saga));
  const [parks, aborts] = [other.saga('parks', code), other.saga('aborts', { mistakes: 'abort' }, code)];
  try {
    await other.start();
    expect((await aborts.run({})).status).toBe('aborted');
    await expect(parks.run({})).rejects.toThrow('handler_invalid');
    await expect(playSaga(parks, {}, { 'shop.do': () => undefined })).rejects.toThrow('handler_invalid');
  } finally {
    await other.stop();
  }
});

it('does not call a step parked while it is retried', async () => {
  stage.failing.add('+charge');
  await stage.start(afterCharge(() => 'done'));
  expect(await tenMinutesLater()).not.toHaveProperty('parked');
});
