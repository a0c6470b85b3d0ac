import { z } from 'zod';
import { callAt, keptLog } from '../../../test/support/plain-pools.js';
import { KEY, newGid } from '../../../test/support/running-service.js';
import { createParticipant, type Participant, placesOf, type StandaloneOptions } from './index.js';

const create = (options: Partial<StandaloneOptions<never>> = {}) =>
  createParticipant({ name: 'flows', keys: KEY, logger: keptLog(), ...options });
const nothing = async () => [];

describe('a participant without a database', () => {
  const logger = keptLog();
  const flows = create({ logger });
  flows.saga('empty', () => Promise.reject(new Error('The cart is empty')));
  flows.saga('signup', { payload: z.object({ user: z.string() }) }, async ({ user }, saga) => {
    await saga.run('greet', () => `hello ${user}`, { undo: 'none' });
  });
  const call = (contract: string, op: string, branch = '_initiator') =>
    callAt(
      'http://localhost',
      { gid: newGid(), contract, op, branch, payload: { payload: { user: 'ada' }, steps: {}, journal: [] } },
      flows.fetch,
    );
  afterAll(() => flows.stop());

  it('runs saga functions and their inline steps', async () => {
    expect(await call('flows.signup', 'next')).toMatchObject({ status: 202, body: { steps: { greet: {} } } });
    expect(await call('flows.signup', 'run', 'greet')).toMatchObject({ status: 200, body: 'hello ada' });
  });

  it('logs how to abort if a saga function throws a plain error', async () => {
    expect(await call('flows.empty', 'next')).toMatchObject({ status: 500 });
    expect(logger.lines.at(-1)).toMatch(/failed: Error: The cart is empty .*To abort a saga .* throw a BusinessRejection/);
  });

  it('answers 404 to everything that only a barrier could prove', async () => {
    const calls = [
      call('flows.reconcile', 'invariants'),
      call('flows.check', 'check'),
      call('flows.gone', 'compensate', 'b'),
      call('flows.signup', 'compensate', 'b'),
    ];
    expect((await Promise.all(calls)).map(({ status }) => status)).toEqual([404, 404, 404, 404]);
  });

  it('rejects transaction()', () =>
    expect(flows.transaction(nothing)).rejects.toThrow('transaction() needs a database. Set the option "database"'));

  it.each<[string, (participant: Participant<never>) => void, Partial<StandaloneOptions<never>>?]>([
    ['The branch "a"', (one) => one.step('a', { action: nothing, compensate: 'none' }), {}],
    ['The invariant "a"', (one) => one.invariant('a', nothing), {}],
    ['onOutcome()', (one) => one.onOutcome('*', { consumer: 'all' }, nothing), {}],
    ['The outbox', () => undefined, { outbox: {} }],
    ['placesOf', () => undefined, { places: [placesOf('stock', { columns: ['sold'], refuse: 'SHORT' })] }],
  ])('fails to start if it has more: %s', async (what, declare, options) => {
    const participant = create(options);
    declare(participant);
    await expect(participant.start()).rejects.toThrow(`${what} needs a database. Set the option "database"`);
    await participant.stop();
  });
});

describe('the declarations of a standalone participant', () => {
  it('must come before the start', async () => {
    const participant = create();
    await participant.start();
    expect(() => participant.saga('late', {}, nothing)).toThrow('saga() was called after the participant had started');
    await participant.stop();
  });

  it('must say how a step is undone, even in JavaScript', async () => {
    const participant = create();
    // @ts-expect-error The types require `compensate` or `pivot`.
    participant.step('book', { action: nothing });
    await expect(participant.start()).rejects.toThrow(
      `step() declares "book" but has no handler "compensate". Add one, or set { compensate: 'none' }`,
    );
  });

  it('must name one of two consumers of the same events', () => {
    const participant = create();
    // @ts-expect-error The types require `consumer`.
    const declare = () => participant.onMessage('order.placed', nothing);
    declare();
    expect(declare).toThrow('Set the option "consumer"');
  });

  it('name createParticipant if an option is invalid', () => {
    expect(() => create({ workMs: 0 })).toThrow('createParticipant: workMs is 0');
    expect(() => create({ outbox: { mode: 'test' as never } })).toThrow('outbox of createParticipant: mode');
    expect(() => create({ database: {} as never })).toThrow('database must be an adapter');
  });
});
