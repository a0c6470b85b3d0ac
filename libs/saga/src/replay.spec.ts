/** One run of the function of a saga after the other: what it answers to which history. */
import { setTimeout as pause } from 'node:timers/promises';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { BusinessRejection, currentContext, isRepeatable, refuseInRepeatableWork } from '@assent/context';
import { forbiddenIn, replay, SagaChangedError, type SagaContext, type SagaFunction, type SagaHistory, StepRefusedError } from './index.js';

type Steps = Record<string, SagaHistory['steps'][string]>;
type Code = (saga: SagaContext) => unknown;

/** What the function answers after these steps, with the steps of a 202 as an object. */
async function answer(code: Code, steps: Steps = {}, remainingMs = 20_000) {
  const run: SagaFunction = (_payload, saga) => code(saga);
  const given = await replay(run, { payload: {}, steps }, { gid: 'g1', begunAtMs: 1_000, remainingMs });
  return given.kind === 'next' ? (JSON.parse(`{${given.members}}`) as { steps: Record<string, Record<string, unknown>> }).steps : given;
}

/**
 * Runs the function again and again, as the coordinator does, until it returns or refuses. `refused`: ids of steps that their participants
 * refuse. Returns the ids of each answer, and the end.
 */
async function play(code: Code, refused: readonly string[] = []) {
  // A step may be called `__proto__`.
  const steps = Object.create(null) as Steps;
  const answers: string[] = [];
  while (answers.length < 50) {
    const next = await answer(code, steps);
    if ('kind' in next) return [...answers, next.kind === 'rejected' ? `refused ${next.code}` : `returned ${next.result as string}`];
    answers.push(Object.keys(next).join(' '));
    for (const [id, { check, value }] of Object.entries(next)) {
      if (value !== undefined) steps[id] = { value };
      else if (check === undefined) steps[id] = {};
      else if (refused.includes(id)) steps[id] = { check: check as string, refused: { code: 'NO', message: `${id} refused` } };
      else steps[id] = { check: check as string, result: { of: id } };
    }
  }
  throw new Error('it does not end');
}

const caught = async (step: Promise<unknown>) => {
  try {
    return await step;
  } catch (error) {
    return error instanceof StepRefusedError ? `${error.step} ${error.code}` : 'another error';
  }
};

describe('the function of a saga', () => {
  it.each(['pa$$word', 'a$&b', "$` $' $1 $<name>", '$$$'])('sends the text %s in a payload unchanged', async (text) => {
    const payload = { note: text, [text]: [text] };
    expect(await answer((saga) => saga.step('mail.send', payload))).toMatchObject({ 'mail.send': { payload } });
  });

  it('answers with its first step, and returns when all have ended', async () => {
    const code: Code = async (saga) => {
      const first = await saga.step('stock.take', { n: 1 });
      await saga.step('money.take', { of: first }, { pivot: true });
      await saga.step('mail.send', {}, { id: 'mail', compensate: 'none' });
      return { gid: saga.gid, begun: saga.begunAt };
    };
    expect(await answer(code)).toEqual({ 'stock.take': { contract: 'stock.take', payload: { n: 1 }, check: expect.any(String) } });
    expect(await play(code)).toEqual(['stock.take', 'money.take', 'mail', 'returned {"gid":"g1","begun":"1970-01-01T00:00:01.000Z"}']);
  });

  it('runs steps without an "await" in between at once, and continues when all have ended', async () => {
    const code: Code = async (saga) => {
      const both = await Promise.all([saga.step('mail.send', {}), saga.step('points.grant', {})]);
      return both;
    };
    expect(await play(code)).toEqual(['mail.send points.grant', 'returned [{"of":"mail.send"},{"of":"points.grant"}]']);
    expect(await play(code, ['points.grant'])).toEqual(['mail.send points.grant', 'refused NO']);
  });

  it('accepts refusals with "allSettled"', async () => {
    const code: Code = async (saga) => (await Promise.allSettled([saga.step('a.a', {}), saga.step('b.b', {})])).map(({ status }) => status);
    expect(await play(code, ['a.a'])).toEqual(['a.a b.b', 'returned ["rejected","fulfilled"]']);
  });

  it('runs chains side by side, also if they read data between their steps', async () => {
    const chain = async (saga: SagaContext, name: string, ms: number) => {
      await pause(ms);
      await saga.step('shop.op', {}, { id: `${name}1` });
      await pause(ms);
      await saga.value(`${name}-value`, () => pause(ms, name));
      await saga.step('shop.op', {}, { id: `${name}2` });
      return name;
    };
    const end = (await play((saga) => Promise.all([chain(saga, 'a', 1), chain(saga, 'b', 15), chain(saga, 'c', 0)]))).at(-1);
    expect(end).toBe('returned ["a","b","c"]');
  });

  it('replaces a refused step by another one, whose id has a number', async () => {
    const code: Code = async (saga) => [await caught(saga.step('pay.charge', { of: 'ada' })), await saga.step('pay.charge', { of: 'bob' })];
    expect(await play(code, ['pay.charge'])).toEqual(['pay.charge', 'pay.charge-2', 'returned ["pay.charge NO",{"of":"pay.charge-2"}]']);
  });

  it('keeps the number if the name of the contract fills the whole id', async () => {
    const name = `shop.${'x'.repeat(59)}`;
    const code: Code = async (saga) => [await saga.step(name, {}), await saga.step(name, {})].length;
    expect(await play(code)).toEqual([name, `${name.slice(0, 62)}-2`, 'returned 2']);
  });

  it('aborts because of a refusal for which nothing has waited', async () => {
    const code: Code = async (saga) => {
      void saga.step('mail.send', {});
      await saga.step('stock.take', {});
      return 'done';
    };
    expect(await play(code)).toEqual(['mail.send stock.take', 'returned "done"']);
    expect(await play(code, ['mail.send'])).toEqual(['mail.send stock.take', 'refused NO']);
    const last: Code = (saga) => void saga.step('mail.send', {});
    expect(await play(last)).toEqual(['mail.send', 'returned null']);
    expect(await play(last, ['mail.send'])).toEqual(['mail.send', 'refused NO']);
  });

  it('refuses by throwing', async () => {
    const code: Code = () => {
      throw new BusinessRejection('CLOSED', 'on Sundays');
    };
    expect(await answer(code)).toEqual({ kind: 'rejected', code: 'CLOSED', message: 'on Sundays' });
    await expect(answer(() => Promise.reject(new RangeError('a mistake')))).rejects.toThrow(new RangeError('a mistake'));
  });

  it.each(['constructor', '__proto__', 'toString', '1'])('can have a step, a value and a sleep called %s', async (id) => {
    expect(await play(async (saga) => void (await saga.step('shop.op', {}, { id })))).toEqual([id, 'returned null']);
    expect(await play(async (saga) => [await saga.value(id, () => 7), await saga.sleep(1)][0])).toEqual([`${id} sleep`, 'returned 7']);
    expect(await play(async (saga) => void (await saga.sleep(5, { id })))).toEqual([id, 'returned null']);
  });

  it('reads a value once, and records it with the next steps', async () => {
    let reads = 0;
    const read = () => {
      reads += 1;
      return { at: new Date(reads).toISOString() };
    };
    const code: Code = async (saga) => {
      const { at } = await saga.value('time', read);
      await saga.step('shop.op', { at });
      return at;
    };
    expect(await play(code)).toEqual(['time shop.op', 'returned "1970-01-01T00:00:00.001Z"']);
    expect(reads).toBe(1);
    expect(await play(async (saga) => saga.value('only', () => 5))).toEqual(['returned 5']);
  });

  it('may read a value before its pivot, replace a refused pivot, and have only one that succeeds', async () => {
    const pay = (saga: SagaContext, id: string) => saga.step('pay.charge', {}, { id, pivot: true });
    const code: Code = async (saga) => {
      const way = await saga.value('way', () => 'card');
      if ((await caught(pay(saga, way))) === 'card NO') await pay(saga, 'cash');
      await saga.step('mail.send', {});
      await pay(saga, 'tip');
    };
    expect(await play(code)).toEqual(['way card', 'mail.send', 'refused handler_invalid']);
    expect(await play(code, ['card'])).toEqual(['way card', 'cash', 'mail.send', 'refused handler_invalid']);
  });

  it('takes a number as an id, which a driver may have returned for a text', async () => {
    expect(await play((saga) => saga.step('shop.op', {}, { id: 7 as unknown as string }))).toEqual(['7', 'returned {"of":"7"}']);
  });

  it('sleeps between steps', async () => {
    const code: Code = async (saga) => {
      await saga.sleep(59_999.5);
      await saga.sleep(1);
    };
    expect(await answer(code)).toEqual({ sleep: { sleepMs: 60_000 } });
    expect(await play(code)).toEqual(['sleep', 'sleep-2', 'returned null']);
  });

  it('refuses results that are not JSON', async () => {
    expect(await answer(() => 12n)).toMatchObject({ kind: 'rejected', code: 'result_invalid' });
    expect(await answer(() => 'x'.repeat(70_000))).toMatchObject({ kind: 'rejected', code: 'result_invalid' });
  });

  const nested: Record<string, unknown> = {};
  nested.self = nested;

  it.each<[string, Code]>([
    ['a payload that is not JSON', (saga) => saga.step('shop.op', { n: Number.NaN })],
    ['a cyclic payload', (saga) => saga.step('shop.op', nested)],
    ['a value that is not JSON', (saga) => saga.value('v', () => 1n)],
    ['a payload that could change prototypes', (saga) => saga.step('shop.op', JSON.parse('{"__proto__":{}}') as object)],
    ['an empty id', (saga) => saga.step('shop.op', {}, { id: '' })],
    ['two steps with one id', (saga) => Promise.all([saga.step('a.a', {}, { id: 'x' }), saga.value('x', () => 1)])],
    ['a sleep that is too long', (saga) => saga.sleep(8 * 86_400_000)],
    ['a sleep of no time', (saga) => saga.sleep(Number.NaN)],
    ['a payload that is no object', (saga) => saga.step('shop.op', ['tea'])],
    ['a payload that is nested too deep', (saga) => saga.step('shop.op', JSON.parse(`${'{"a":'.repeat(64)}1${'}'.repeat(64)}`) as object)],
    ['a contract without a name', (saga) => saga.step(undefined as unknown as string, {})],
    ['a pivot beside another step', (saga) => Promise.all([saga.step('a.a', {}), saga.step('b.b', {}, { pivot: true })])],
  ])('is refused for %s, even if it catches everything', async (_what, code) => {
    const catching: Code = async (saga) => {
      try {
        await code(saga);
      } catch {
        return 'fine';
      }
    };
    expect(await answer(catching)).toMatchObject({ kind: 'rejected', code: 'handler_invalid' });
  });

  it('runs for its transaction, and may neither write nor send commands', async () => {
    let seen: unknown;
    await answer(() => {
      seen = [currentContext()?.gid, currentContext()?.role, isRepeatable()];
    });
    expect([seen, isRepeatable()]).toEqual([['g1', 'branch', true], false]);
    const error: Error = await answer(() => refuseInRepeatableWork('send mail')).then(
      () => new Error('not thrown'),
      (thrown: Error) => thrown,
    );
    expect(forbiddenIn(error)).toMatchObject({ code: 'handler_invalid', message: expect.stringMatching(/only read.*cannot send mail/) });
  });
});

describe('a function that has changed while its saga runs', () => {
  const step = (saga: SagaContext, name: string, more = {}) => saga.step('shop.op', { name, ...more }, { id: name });
  const before: Code = async (saga) => {
    await step(saga, 'a');
    await step(saga, 'b');
  };
  let ran: Steps;
  beforeAll(async () => {
    ran = {};
    while (Object.keys(ran).length < 2) {
      const next = (await answer(before, ran)) as Record<string, { check: string }>;
      for (const [id, { check }] of Object.entries(next)) ran[id] = { check };
    }
  });

  it.each<[string, Code]>([
    ['a step after the last one', async (saga) => void [await step(saga, 'a'), await step(saga, 'b'), await step(saga, 'c')]],
    ['another order of steps that have run', async (saga) => void [await step(saga, 'b'), await step(saga, 'a'), await step(saga, 'c')]],
    ['code between steps', async (saga) => void [await step(saga, 'a'), await pause(1), await step(saga, 'b'), await step(saga, 'c')]],
  ])('continues with %s', async (_what, code) => {
    expect(Object.keys(await answer(code, ran))).toEqual(['c']);
  });

  it.each<[string, Code, string]>([
    ['inserted', async (saga) => void [await step(saga, 'a'), await step(saga, 'new'), await step(saga, 'b')], '"b"'],
    ['removed', async (saga) => void (await step(saga, 'b')), '"a"'],
    ['removed before a new one', async (saga) => void [await step(saga, 'b'), await step(saga, 'new')], '"a"'],
    ['changed', async (saga) => void [await step(saga, 'a', { more: 1 }), await step(saga, 'b')], '"a"'],
    ['replaced by a value', (saga) => saga.value('a', () => 1), '"a"'],
    ['replaced by a sleep', (saga) => saga.sleep(1, { id: 'a' }), '"a"'],
    ['given other options', async (saga) => void (await saga.step('shop.op', { name: 'a' }, { id: 'a', compensate: 'none' })), '"a"'],
  ])('fails if a step was %s, and names the step', async (_what, code, name) => {
    const failed = answer(code, ran, 300);
    await expect(failed).rejects.toThrow(SagaChangedError);
    await expect(failed).rejects.toThrow(name);
  });

  it('fails if it waits for something else than a step', async () => {
    await expect(answer(() => new Promise(() => undefined), {}, 150)).rejects.toThrow('neither named a step nor returned');
  });

  it('recognizes its steps after an upgrade of this library, whatever the order of their keys', async () => {
    const first = await answer((saga) => saga.step('shop.op', { b: [{ d: 1, c: null }], a: 'x' }, { pivot: true }));
    const second = await answer((saga) => saga.step('shop.op', { a: 'x', b: [{ c: null, d: 1 }] }, { pivot: true }));
    const check = (one: unknown) => (one as Record<string, { check: string }>)['shop.op']?.check;
    expect([check(first), check(second)]).toEqual(['71b4c2ffaf3ebd07', '71b4c2ffaf3ebd07']);
  });
});

it('20,000 runs that were abandoned leave nothing in memory', async () => {
  const left: WeakRef<object>[] = [];
  for (let batch = 0; batch < 200; batch += 1) {
    await Promise.all(
      Array.from({ length: 100 }, () =>
        answer(async (saga) => {
          const data = { text: 'x'.repeat(100) };
          left.push(new WeakRef(data));
          await saga.step('shop.op', {});
          return data;
        }),
      ),
    );
  }
  setFlagsFromString('--expose-gc');
  const collect = runInNewContext('gc') as () => void;
  // A `WeakRef` keeps its object until the next turn of the event loop.
  await pause(1);
  collect();
  expect(left).toHaveLength(20_000);
  expect(left.filter((ref) => ref.deref() !== undefined).length).toBeLessThan(200);
});
