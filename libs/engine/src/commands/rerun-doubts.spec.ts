/** What keeps a rerun from repeating or overwriting an effect, each with the case that must still run. */
import { childGidOf } from '@assent/protocol';
import { Family, gidAt, type Plan } from '../../test/family.js';
import { codeSaga, under } from '../../test/requests.js';
import { byHand, step } from '../../test/sagas.js';
import type { BeginRequest, EngineError } from '../api.js';
import type { RerunSpec } from './operator-action.js';

const WAIT = { wait: { signal: 'go' } };
const MAIL = { mail: step('shop', { compensate: 'none' }) };
const WAITS: Plan = { groups: [WAIT] };
const KEY = { businessKey: 'ada' };
const LOCK = { lock: 'account' };
const inJobOf = (...members: readonly string[]) => ({
  inJob: async (gids: readonly string[]) => gids.filter((gid) => members.includes(gid)),
});

type Start = Partial<BeginRequest> & { readonly lock?: string; readonly payload?: object };

/** Sagas that wait for the signal `go`, unless they get another payload. */
async function aShop(plan = WAITS) {
  const family = await Family.settled(plan);
  const { engine, world } = family;
  const settled = async <Result>(work: Promise<Result>) => {
    const result = await world.clock.settled(work);
    await family.settle();
    return result;
  };
  const begin = (gid: string, { lock, payload = WAITS, ...more }: Start) => {
    const request = under('parks', codeSaga(gid, JSON.stringify(payload)));
    const definition = { ...request.definition, lock: lock === undefined ? undefined : ({ name: lock, ifHeld: 'wait' } as const) };
    return settled(engine.begin({ ...request, ...more, definition }));
  };
  const abort = (gid: string) => settled(engine.abort(gid, { code: 'cancelled', message: '', by: 'local' }));
  const signal = (gid: string, name = 'go') => settled(engine.signal(gid, { name, id: name, payload: '{}', by: 'local' }));
  const preview = (gid: string) => world.clock.settled(engine.previewAction(gid, byHand({ kind: 'rerun' })));
  return {
    ...{ family, begin, abort, signal, preview },
    aborted: (gid: string, start: Start) => begin(gid, start).then(() => abort(gid)),
    committed: (gid: string, start: Start) => begin(gid, start).then(() => signal(gid)),
    doubts: async (gid: string) => (await preview(gid)).doubts?.map(({ name }) => name),
    rerunOf: (gid: string) => family.stored(gid).definition.rerunAs!,
    rerun: (gid: string, spec: Partial<RerunSpec> = {}) =>
      settled(engine.runAction(gid, byHand({ kind: 'rerun', ...spec }))).then(
        ({ kind }) => kind,
        (error: EngineError) => error.code,
      ),
  };
}

describe('A newer saga with the same key', () => {
  it('and another payload prevents a rerun until the doubt is accepted', async () => {
    const { aborted, committed, rerun } = await aShop();
    await aborted('a', KEY);
    await committed('b', { ...KEY, payload: { ...WAITS, at: 2 } });
    expect(await rerun('a')).toBe('rerun_in_doubt');
    expect(await rerun('a', inJobOf())).toBe('rerun_in_doubt');
    expect(await rerun('a', { accept: ['key'] })).toBe('done');
  });

  it('and an equal payload supersedes it whatever is accepted, even if the members have another order', async () => {
    const { aborted, committed, rerun } = await aShop();
    await aborted('a', { ...KEY, payload: { order: 1, ...WAITS } });
    await committed('b', { ...KEY, payload: { ...WAITS, order: 1 } });
    expect(await rerun('a', { ...inJobOf(), accept: ['*'] })).toBe('superseded');
  });

  it.each([0, 1, 2, 3, 5, 8])('that starts while two nodes rerun the saga %i ms apart does not make it run twice', async (apartMs) => {
    const { family, aborted } = await aShop();
    const { world, engine } = family;
    const other = (await world.start('b')).engine;
    await aborted('a', KEY);
    const rerun = () => byHand({ kind: 'rerun', accept: ['key'] });
    const early = [other.begin({ ...under('parks', codeSaga('b', '{"groups":[]}')), ...KEY }), engine.runAction('a', rerun())];
    await world.clock.advance(apartMs);
    await world.clock.settled(Promise.all([...early, other.runAction('a', rerun())]));
    expect(family.all().filter(({ definition }) => definition.rerunOf === 'a')).toHaveLength(1);
  });

  it.each([
    ['operator', 'cancelled', ['declined']],
    ['rejection', 'FRAUD', ['declined']],
    ['rejection', 'lock_held', []],
    ['error', 'bug', []],
  ] as const)('and payload whose abort has the kind %s and the code %s gives the doubts %j', async (kind, code, expected) => {
    const { family, aborted, begin, doubts } = await aShop();
    await aborted('a', KEY);
    await begin('b', KEY);
    await family.world.clock.settled(family.engine.abort('b', { cause: { kind }, code, message: '', by: 'local' }));
    await family.settle();
    expect(await doubts('a')).toEqual(expected);
    expect(await doubts('b')).toEqual([]);
  });

  it('does not bring back an order whose rerun was cancelled, unless the job accepts that', async () => {
    const { aborted, abort, rerun } = await aShop();
    for (const gid of ['a', 'b']) await aborted(gid, KEY);
    await rerun('a', { accept: ['declined'] });
    await abort('a');
    expect(await rerun('b', { ...inJobOf('a', 'b'), accept: [] })).toBe('rerun_in_doubt');
    expect(await rerun('b', { ...inJobOf('a', 'b'), accept: ['declined'] })).toBe('done');
  });

  it('that has aborted too goes first only if it is in the job', async () => {
    const { aborted, rerun } = await aShop();
    await aborted('a', KEY);
    await aborted('b', { ...KEY, payload: { ...WAITS, at: 2 } });
    expect(await rerun('a', { ...inJobOf('a', 'b'), accept: ['declined'] })).toBe('rerun_in_doubt');
    expect(await rerun('a', { ...inJobOf('a'), accept: ['declined'] })).toBe('done');
  });
});

describe('An older saga with the same key and payload', () => {
  it.each([0, 210])('is a doubt if it was still running, with %i others in between', async (others) => {
    const { family, begin, aborted, signal, doubts } = await aShop();
    await begin('a', KEY);
    await begin('other', { ...KEY, payload: { groups: [] } });
    for (let copy = 0; copy < others; copy += 1)
      family.world.database.transactions.set(`other-${copy}`, { ...family.world.row('other'), gid: `other-${copy}` });
    await aborted('b', KEY);
    expect(await doubts('b')).toEqual(['duplicate']);
    await signal('a');
    expect(await doubts('b')).toEqual(['duplicate']);
  });

  it('is a doubt if it was cancelled after the newer one had started', async () => {
    const { begin, aborted, abort, doubts } = await aShop();
    await begin('a', KEY);
    await aborted('b', KEY);
    await abort('a');
    expect(await doubts('b')).toEqual(['declined']);
  });

  it.each([
    [100, []],
    [101, ['duplicate']],
  ])('that is one of %i aborted attempts gives the doubts %j', async (attempts, expected) => {
    const { family, aborted, doubts } = await aShop();
    await aborted('a', KEY);
    for (let copy = 1; copy < attempts; copy += 1)
      family.world.database.transactions.set(`a-${copy}`, { ...family.world.row('a'), gid: `a-${copy}` });
    await aborted('b', KEY);
    expect(await doubts('b')).toEqual(expected);
  });

  it('is no doubt if it had finished', async () => {
    const { committed, aborted, doubts } = await aShop();
    await committed('a', KEY);
    await aborted('b', KEY);
    expect(await doubts('b')).toEqual([]);
  });

  it('is a doubt if it was not fully rolled back, even if it had finished', async () => {
    const { family, aborted, doubts } = await aShop();
    await aborted('a', KEY);
    await aborted('b', KEY);
    family.world.database.transactions.set('a', { ...family.world.row('a'), mixed: true });
    expect(await doubts('b')).toEqual(['duplicate']);
  });

  it('passes on what it has left behind if it has aborted too', async () => {
    const { begin, signal, abort, aborted, doubts } = await aShop();
    const start = { ...KEY, payload: { groups: [{ ok: { signal: 'ok' } }, MAIL, WAIT] } };
    await begin('a', start);
    await signal('a', 'ok');
    await abort('a');
    await aborted('b', start);
    expect(await doubts('b')).toEqual(['step:mail', 'signal:ok']);
  });
});

describe('An attempt that differs in a timestamp', () => {
  const other = { ...KEY, payload: { ...WAITS, at: 2 } };
  const accepting = (...accept: readonly string[]) => ({ ...inJobOf(), accept });

  it('is a doubt if it was cancelled, unless the key is accepted as shared', async () => {
    const { aborted, doubts, rerun } = await aShop();
    await aborted('a', KEY);
    await aborted('b', other);
    expect(await doubts('a')).toEqual(['declined']);
    expect(await rerun('a', accepting())).toBe('rerun_in_doubt');
    expect(await rerun('a', accepting('key'))).toBe('done');
  });

  it('is a doubt if it was still running, which stops a single rerun too', async () => {
    const { begin, aborted, doubts, rerun } = await aShop();
    await begin('a', other);
    await aborted('b', KEY);
    expect(await doubts('b')).toEqual(['duplicate']);
    expect(await rerun('b')).toBe('rerun_in_doubt');
    expect(await rerun('b', { accept: ['duplicate'] })).toBe('done');
  });

  it('passes on what it has left behind, until a saga with the key commits', async () => {
    const { aborted, committed, doubts } = await aShop();
    await aborted('a', { ...KEY, payload: { groups: [MAIL, WAIT] } });
    await aborted('b', other);
    expect(await doubts('b')).toEqual(['step:mail']);
    await committed('c', other);
    await aborted('d', KEY);
    expect(await doubts('d')).toEqual([]);
  });
});

describe('A saga with the same lock', () => {
  it('is a doubt if it arrived later and has not aborted, unless it belongs to another principal', async () => {
    const { aborted, committed, doubts, rerun } = await aShop();
    await committed('earlier', LOCK);
    await aborted('a', LOCK);
    await aborted('b', LOCK);
    await committed('foreign', { ...LOCK, createdBy: 'other' });
    expect(await doubts('a')).toEqual([]);
    await committed('later', LOCK);
    expect(await rerun('a', { ...inJobOf(), accept: [] })).toBe('rerun_in_doubt');
    expect(await rerun('a', { ...inJobOf(), accept: ['lock'] })).toBe('done');
  });

  it('stops a single rerun only if it arrived later', async () => {
    const { aborted, committed, rerun } = await aShop();
    await aborted('overtaken', LOCK);
    await committed('later', LOCK);
    await aborted('latest', LOCK);
    expect(await rerun('overtaken')).toBe('rerun_in_doubt');
    expect(await rerun('latest')).toBe('done');
  });

  it('has the place of its original however often it is rerun', async () => {
    const { aborted, abort, doubts, rerun, rerunOf } = await aShop();
    for (const gid of ['a', 'b', 'c']) await aborted(gid, LOCK);
    await rerun('b');
    await abort('b');
    await rerun(rerunOf('b'));
    expect(await doubts('a')).toEqual(['lock']);
    expect(await doubts('c')).toEqual([]);
  });

  it('is a doubt for a successor if it has waited behind the chain, whose own sagas are none', async () => {
    const { begin, signal, abort, doubts } = await aShop();
    await begin('a', { ...LOCK, ...KEY, payload: { ...WAITS, continueWith: WAITS } });
    await begin('waiter', LOCK);
    await signal('a');
    const successor = (await abort('a')).view.gid;
    expect(await doubts(successor)).toEqual(['lock']);
    await abort('waiter');
    expect(await doubts(successor)).toEqual([]);
  });
});

describe('What a saga has left behind', () => {
  const child = (more: object) => ({ child: 'order.part', payload: { groups: [MAIL] }, ...more });
  const plan = { groups: [MAIL, { held: child({}), loose: child({ child: 'order.loose', detached: true }) }, WAIT] };

  it('stops a job until all of it is accepted', async () => {
    const { signal, abort, doubts, rerun } = await aShop(plan);
    await signal('g', 'approved');
    await abort('g');
    expect(await doubts('g')).toEqual(['step:mail', 'step:loose', 'step:order.part/mail', 'signal:approved']);
    expect(await rerun('g', { ...inJobOf(), accept: ['step:mail', 'step:loose', 'signal:approved'] })).toBe('rerun_in_doubt');
    expect(await rerun('g', { ...inJobOf(), accept: ['step:*'] })).toBe('rerun_in_doubt');
    expect(await rerun('g', { ...inJobOf(), accept: ['step:*', 'signal:approved'] })).toBe('done');
  });

  it.each([
    ['a single rerun', {}],
    ['a job without accept', inJobOf()],
  ])('also stops %s', async (_what, spec) => {
    const { abort, rerun } = await aShop(plan);
    await abort('g');
    expect(await rerun('g', spec)).toBe('rerun_in_doubt');
    expect(await rerun('g', { ...spec, accept: ['step:*'] })).toBe('done');
  });

  it('includes a step for which only its participant knows that it has no compensation', async () => {
    const { family, abort, doubts } = await aShop({ groups: [{ pay: step('shop'), mail: step('shop') }, WAIT] });
    const { branches } = family.world;
    branches.script('pay', 'compensate', { kind: 'succeeds', result: '"refunded"' });
    branches.script('mail', 'compensate', { kind: 'decides', outcome: { kind: 'succeeded', result: '"assent.not_compensated"' } });
    await abort('g');
    expect(await doubts('g')).toEqual(['step:mail']);
    expect(branches.calls.at(-1)).toMatchObject({ op: 'compensate', undoneBy: 'compensate' });
  });

  it('includes a child that is no longer stored', async () => {
    const { family, abort, doubts } = await aShop(plan);
    await abort('g');
    family.world.database.transactions.delete(gidAt('held'));
    expect(await doubts('g')).toContain('step:held');
  });

  it('is accepted with a pattern if its names would not fit into a report', async () => {
    const mails = Object.fromEntries(Array.from({ length: 50 }, (_, index) => [`mail-to-customer-${index}`, MAIL.mail]));
    const { family, abort } = await aShop({ groups: [mails, WAIT] });
    await abort('g');
    const refusal = family.act({ kind: 'rerun', ...inJobOf(), accept: [] });
    await expect(refusal).rejects.toMatchObject({ detail: expect.stringMatching(/^.{1,900}accept: step:\*\.$/) });
  });
});

describe('A detached child', () => {
  const plan = { groups: [{ loose: { child: 'order.part', payload: WAITS, detached: true } }, WAIT] };

  it('can be rerun once its parent has committed', async () => {
    const { family, abort, signal, rerun, rerunOf } = await aShop(plan);
    await abort(gidAt('loose'));
    expect(await rerun(gidAt('loose'))).toBe('not_rerunnable');
    await signal('g');
    expect(await rerun(gidAt('loose'))).toBe('done');
    await signal(rerunOf(gidAt('loose')));
    expect(family.stored(rerunOf(gidAt('loose'))).status).toBe('committed');
  });

  it('is paused and resumed with its parent after a rerun', async () => {
    const { family, abort, signal, rerun, rerunOf } = await aShop(plan);
    await abort(gidAt('loose'));
    await signal('g');
    await rerun(gidAt('loose'));
    await family.act({ kind: 'pause' });
    expect(family.stored(rerunOf(gidAt('loose'))).paused).toMatchObject({ via: 'g' });
    await family.act({ kind: 'resume' });
    expect(family.stored(rerunOf(gidAt('loose'))).paused).toBeNull();
  });

  it('is left to the rerun of an aborted parent', async () => {
    const { family, abort, rerun, rerunOf } = await aShop(plan);
    await abort(gidAt('loose'));
    await abort('g');
    expect(await rerun(gidAt('loose'))).toBe('not_rerunnable');
    await rerun('g', { accept: ['step:loose'] });
    expect(family.stored(childGidOf(rerunOf('g'), 'loose')).status).toBe('active');
  });
});

it("passes an application's abort on to the latest rerun, and refuses it once that has committed", async () => {
  const { family, abort, signal, rerun, rerunOf } = await aShop();
  await abort('g');
  expect(await abort('g')).toMatchObject({ kind: 'repeated', view: { gid: 'g' } });
  await rerun('g');
  await abort('g');
  expect(family.stored(rerunOf('g')).status).toBe('aborted');
  await rerun(rerunOf('g'));
  await signal(rerunOf(rerunOf('g')));
  await expect(abort('g')).rejects.toMatchObject({ code: 'already_committing' });
});

it('ignores a repeated signal that a predecessor has read, but takes one again that the aborted saga had read', async () => {
  const continueWith = { groups: [{ ok: { signal: 'ok' } }, { end: { signal: 'end' } }], continueWith: WAITS };
  const { abort, signal, rerun, rerunOf } = await aShop({ ...WAITS, continueWith });
  await signal('g');
  await signal('g', 'ok');
  const successor = (await abort('g')).view.gid;
  await rerun(successor, { accept: ['signal:ok'] });
  const again = rerunOf(successor);
  expect(await signal(again)).toMatchObject({ kind: 'repeated' });
  expect(await signal(again, 'ok')).toMatchObject({ kind: 'done' });
  await signal(again, 'end');
  const next = (await signal(again, 'other')).view.gid;
  expect(await signal(next)).toMatchObject({ kind: 'repeated', view: { chain: { first: again } } });
});

it.each([
  [['pause'], ['paused']],
  [['pause', 'resume'], []],
] as const)('gives a saga that has ended after the actions %j the doubts %j', async (kinds, expected) => {
  const { family, abort, doubts } = await aShop();
  for (const kind of kinds) await family.act({ kind });
  await abort('g');
  expect(await doubts('g')).toEqual(expected);
});
