/** The limits that an operator sets also hold for branches that are added after the begin. */
import { SUCCESS, Wire } from '../dtm/support/wire.js';
import { startCoordinator, type TestCoordinator, testFolder } from './support/coordinators.js';
import { ScriptedParticipant } from './support/scripted-participant.js';

const LIMITS = { ASSENT_MAX_PAYLOAD_BYTES: '1000', ASSENT_MAX_BRANCHES: '2' };

/**
 * Starts a coordinator for the enclosing suite. `play` runs a saga as code whose function gives these answers and then returns.
 * That saga names `standard`, which aborts at a limit where the default policy would park.
 */
function aCoordinator(environment: Readonly<Record<string, string>>) {
  const folder = testFolder();
  let shop: ScriptedParticipant;
  let assent: TestCoordinator;
  beforeAll(async () => {
    shop = await ScriptedParticipant.start();
    assent = await startCoordinator(folder, { ASSENT_PARTICIPANTS: `shop=${shop.url}`, ...environment });
    shop.key = assent.key('shop');
  });
  afterAll(async () => {
    await assent.stop();
    await shop.stop();
    folder.remove();
  });
  const play = async (...answers: object[]) => {
    shop.on('shop.checkout', 'next', () =>
      answers.length === 0 ? { status: 200, body: {} } : { status: 202, body: { steps: answers.shift() } },
    );
    const request = { pattern: 'saga', policy: 'standard', code: { contract: 'shop.checkout' }, wait: 'final', timeoutMs: 50_000 };
    return (await assent.post('/v1/transactions', request)).body;
  };
  return { play, post: (path: string, body: object) => assent.post(path, body) };
}

/** `{"text":""}` takes 11 bytes. */
const step = (text = '') => ({ contract: 'shop.work', payload: { text } });

describe('with limits for payloads and branches', () => {
  const { play, post } = aCoordinator(LIMITS);

  it('a saga as code may reach them, and its values do not count as branches', async () => {
    expect(await play({ a: step('x'.repeat(989)), now: { value: 1 } }, { b: step() })).toMatchObject({ status: 'committed' });
  });

  it.each(['x'.repeat(990), 'ü'.repeat(495)])('a saga as code aborts before it stores a step with a larger payload (%#)', async (text) => {
    const reason = { code: 'payload_too_large', message: 'the payload of step "b" exceeds the limit of 1000 bytes' };
    expect(await play({ a: step() }, { b: step(text) })).toMatchObject({
      status: 'aborted',
      decision: { reason },
      branches: [{ id: 'a' }],
    });
  });

  it('a saga as code aborts when it names one step too many', async () => {
    const saga = await play({ a: step(), b: step() }, { c: step() });
    expect(saga).toMatchObject({ status: 'aborted', decision: { reason: { code: 'too_many_branches' } } });
  });

  it('an initiator cannot register one branch too many, but can repeat a registration', async () => {
    expect((await post('/v1/transactions', { gid: 'driven', pattern: 'tcc', driver: 'initiator', branches: [] })).body).toMatchObject({
      status: 'active',
    });
    const statuses: number[] = [];
    for (const id of ['a', 'b', 'c', 'b']) statuses.push((await post('/v1/transactions/driven/branches', { id, ...step() })).status);
    expect(statuses).toEqual([201, 201, 409, 200]);
  });
});

describe('with the default limits', () => {
  const { play } = aCoordinator({});

  it('a step of a saga as code may have a payload of more than 64 KiB', async () => {
    expect(await play({ a: step('x'.repeat(100_000)) })).toMatchObject({ status: 'committed' });
  });
});

it('a dtm workflow cannot register one step too many, and still stores its result', async () => {
  const wire = await Wire.start(LIMITS);
  try {
    const workflow = { gid: 'w', trans_type: 'workflow' };
    await wire.post('prepareWorkflow', { ...workflow, query_prepared: `${wire.participant.origin}/resume` });
    const register = (id: string) => wire.post('registerBranch', { ...workflow, branch_id: id, op: 'action', status: 'succeed' });
    for (const id of ['01', '02']) expect(await register(id)).toEqual(SUCCESS);
    expect((await register('03')).body.message).toContain('the limit is 2');
    expect(await wire.post('submit', { ...workflow, req_extra: { status: 'succeed', result: 'b2s=' } })).toEqual(SUCCESS);
  } finally {
    await wire.stop();
  }
});
