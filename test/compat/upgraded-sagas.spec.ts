/**
 * The saga functions and scenarios of version 0.2.0 that the notes of 0.3.0 concern. Each still gives its result with `rules: 1`, and
 * otherwise gets a warning or an error that names the remedy.
 */
import { answerNext, type SagaContext } from 'assent/client';
import { createParticipant } from 'assent/participant/standalone';
import { type PlayOptions, playSaga, refuses, TestCoordinator } from 'assent/testing';

const done = () => undefined;
const stubs = { 'shop.a': done, 'shop.b': done, 'shop.no': refuses('SOLD_OUT') };

/** A stub that changes the saga function between two of its runs. */
const deploying = (change: () => void) => ({ 'shop.deploy': change });

type Code = (saga: SagaContext) => Promise<unknown>;

let warnings: string[];
beforeEach(() => {
  warnings = [];
  jest.spyOn(process, 'emitWarning').mockImplementation((warning) => void warnings.push(String(warning)));
});
afterEach(() => jest.restoreAllMocks());

/** A warning is logged once per function, so each play gets a new one. */
function play(code: Code, options: PlayOptions = {}, more = {}) {
  return playSaga((_: object, saga: SagaContext) => code(saga), {}, { ...stubs, ...more }, { policy: 'patient', ...options });
}

async function expectUnchangedUnderRules1(code: Code, expected: object, options: PlayOptions = {}, more = {}): Promise<void> {
  expect(await play(code, { ...options, rules: 1 }, more)).toMatchObject({ status: 'committed', ...expected });
  expect(warnings).toEqual([]);
}

describe('a saga function that', () => {
  it('returns while the loser of a race has steps to run, which aborted before too, but only after those steps', async () => {
    const code: Code = async (saga) => {
      const work = async () => [await saga.sleep(2_000), await saga.step('shop.a', {}), await saga.step('shop.b', {})];
      await Promise.race([work(), saga.sleep(1_000)]);
      await saga.sleep(2_000);
    };
    const options = { takesMs: { 'shop.a': 2_000 } };
    expect(await play(code, { ...options, rules: 1 })).toMatchObject({ status: 'aborted', steps: [{ id: 'shop.a' }, { id: 'shop.b' }] });
    const rejection = { message: expect.stringContaining('saga.race') as string };
    expect(await play(code, options)).toMatchObject({ status: 'aborted', steps: [{ id: 'shop.a' }], rejection });
  });

  it('relies on a step that it has not awaited to delay later ones', async () => {
    const code: Code = async (saga) => {
      const slow = saga.step('shop.a', {}, { id: 'slow' });
      await saga.step('shop.a', {});
      await saga.step('shop.b', {});
      await slow;
    };
    const options = { takesMs: { slow: 2_000 } };
    await expectUnchangedUnderRules1(code, {}, options);
    await play(code, { ...options, rules: 2 });
    expect(warnings).toEqual([]);
    await play(code, options);
    expect(warnings).toEqual([expect.stringMatching(/"shop.b" starts while "slow".*Await it.*rules: 2/)]);
  });

  it('counts the other steps after a rejection from Promise.all', async () => {
    const code: Code = async (saga) => {
      let lines = 0;
      await Promise.all(['shop.a', 'shop.no'].map((name) => saga.step(name, {}).then(() => (lines += 1)))).catch(done);
      await saga.step('shop.b', { lines });
    };
    const options = { takesMs: { 'shop.a': 2_000 } };
    await expectUnchangedUnderRules1(code, { steps: [{}, {}, { payload: { lines: 1 } }] }, options);
    await play(code, options);
    expect(warnings).toEqual([expect.stringMatching(/Promise.allSettled.*rules: 1/)]);
  });

  it('sleeps in a helper that it does not await', async () => {
    const code: Code = async (saga) => {
      const remind = async () => [await saga.sleep(2_000), await saga.step('shop.b', {})];
      void remind();
      await saga.step('shop.a', {});
    };
    await expectUnchangedUnderRules1(code, { steps: [{ id: 'shop.a' }, { id: 'shop.b' }] });
    await play(code);
    expect(warnings).toEqual([expect.stringMatching(/dropped at the return.*detached child/)]);
  });

  it('is deployed without its call of saga.patched', async () => {
    let isPatched = true;
    const code: Code = async (saga) => [isPatched && saga.patched('fraud'), await saga.step('shop.deploy', {})].length;
    const deployment = deploying(() => {
      isPatched = false;
    });
    await expectUnchangedUnderRules1(code, {}, {}, deployment);
    isPatched = true;
    await expect(play(code, {}, deployment)).rejects.toThrow("saga.retirePatch('fraud')");
  });

  it('handles the error of a value', async () => {
    class NotFound extends Error {}
    const code: Code = async (saga) => {
      const isUnknown = await saga
        .value('customer', () => Promise.reject(new NotFound()))
        .catch((error: unknown) => error instanceof NotFound);
      await saga.step('shop.a', {});
      return { isUnknown };
    };
    expect((await play(code)).result).toEqual({ isUnknown: true });
    expect(warnings).toEqual([expect.stringContaining('errors: [NotFound]')]);
  });

  it('is deployed with a longer sleep', async () => {
    let sleepMs = 1_500;
    const code: Code = (saga) => Promise.all([saga.sleep(sleepMs), saga.step('shop.deploy', {})]);
    const deployment = deploying(() => {
      sleepMs = 4_500;
    });
    await expectUnchangedUnderRules1(code, { sleptMs: 1_500 }, {}, deployment);
    sleepMs = 1_500;
    expect((await play(code, {}, deployment)).sleptMs).toBe(4_500);
    expect(warnings).toEqual([expect.stringMatching(/is extended.*saga.patched.*rules: 2/)]);
  });

  it('awaits a wait that lost a race after it has started another', async () => {
    const code: Code = async (saga) => {
      const first = saga.signal('paid');
      await Promise.race([first, saga.sleep(1_000)]);
      await saga.sleep(3_000);
      const second = saga.signal('paid');
      return [await first, await second];
    };
    const signals = [2_000, 6_000].map((afterMs) => ({ name: 'paid', afterMs, payload: { afterMs } }));
    await expectUnchangedUnderRules1(code, { result: [{ afterMs: 2_000 }, { afterMs: 6_000 }] }, { signals });
    const outcome = await play(code, { signals }).then(({ rejection }) => rejection?.message, String);
    expect(outcome).toContain('Await only the later one');
  });

  it('passes on a long decimal', async () => {
    const rate = '1234567.123456789012345678';
    const respond = async (options: { readonly rules?: 1; readonly decimals?: 'strings' }) => {
      const body = `{"payload":{"rate":${rate}},"steps":{},"journal":[],"open":{},"maxRules":2}`;
      const call = { gid: 'g', begunAtMs: 0, remainingMs: 20_000, warn: (line: string) => void warnings.push(line), ...options };
      return (await answerNext((payload: unknown, saga: SagaContext) => saga.step('shop.a', payload as object), body, call)).body;
    };
    for (const options of [{ rules: 1 }, { decimals: 'strings' }] as const) expect(await respond(options)).toContain(`"${rate}"`);
    await respond({});
    expect(warnings).toEqual([expect.stringContaining("decimals: 'strings'")]);
  });

  it('is tested with a handwritten context, whose parameters must now be annotated', async () => {
    const called: unknown[] = [];
    const context: Pick<SagaContext, 'step'> = { step: (contract: unknown) => Promise.resolve(called.push(contract) as never) };
    await context.step('shop.a', {});
    expect(called).toEqual(['shop.a']);
  });
});

describe('a scenario', () => {
  const coordinator = new TestCoordinator(stubs, { handlerTimeoutMs: 60_000 });
  const flows = createParticipant({ name: 'flows', coordinator, logger: { info: done, warn: done, error: done } });
  const down = () => Promise.reject(new Error('down'));
  const failing = flows.saga('failing', (_: object, saga) => saga.run('card', down, { undo: 'none', attempts: 2 }));
  const order = flows.saga('order', (_: object, saga) => saga.step('shop.a', {}));
  const without = ['duplicate', 'late', 'crash'] as const;
  afterAll(() => flows.stop());

  it('passes although a step fails permanently on purpose', async () => {
    const report = await coordinator.underEveryFault({ run: () => failing.start({}), check: done, without });
    expect(report.warnings).toContainEqual(expect.stringContaining('expectedErrors'));
  });

  it('passes although its run never returns after an abort, and has its earlier runs without aborts', async () => {
    const run = async () => (await order.run({}, { policy: 'patient' })).status !== 'aborted' || new Promise<never>(done);
    const report = await coordinator.underEveryFault({ run, check: done, without });
    expect(report.warnings).toContainEqual(expect.stringContaining("without: ['abort']"));
    expect((await coordinator.underEveryFault({ run, check: done, without: [...without, 'abort'] })).runs).toBe(report.runs - 1);
  });
});
