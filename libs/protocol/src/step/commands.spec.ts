/** Registrations, submits and aborts, including the options and the deadlines of dtm's clients. */
import { branch, type Driven, FAILURE, FUNCTION, message, PENDING, REJECTION, START_MS, standard, transaction } from '../../test/driven.js';
import { type BranchDefinition, type Definition, eventOf, withCommitTime } from '../index.js';

const own = (id: string, more: Partial<BranchDefinition> = {}) => branch(id, { run: 'self', ...more });
const tcc = (more: Partial<Definition> = {}) => transaction({ pattern: 'tcc', driver: 'initiator', branches: [own('a')], ...more });
const register = (driven: Driven, added: BranchDefinition) => driven.apply({ kind: 'registered', branch: added }).answer.split(':')[0];
const dialect = (type: string) => ({ dialect: { type, protocol: 'http', headers: { tenant: 'a', user: 'ada' } } });

describe('a repeated registration', () => {
  it('is compared by its content if the branch came with the start', () => {
    expect(register(tcc(), own('a', { hash: 'h1' }))).toBe('repeated');
    expect(register(tcc(), own('a', { payload: '{"n":2}', hash: 'h1' }))).toBe('refused content_differs');
  });

  it('is compared by its hash otherwise, so that an edited payload does not matter', () => {
    const registered = () => tcc({ branches: [own('a', { payload: '{"edited":true}', hash: 'h1' })] });
    expect(register(registered(), own('a', { hash: 'h1' }))).toBe('repeated');
    expect(register(registered(), own('a', { payload: '{"edited":true}', hash: 'h2' }))).toBe('refused content_differs');
  });

  it('succeeds after the commit, unlike a new or a changed one', () => {
    const committing = tcc({ branches: [own('a'), own('b')] }).submit(['a', 'b']);
    const answers = [own('b'), own('b', { payload: '{"n":2}' }), own('c')].map((again) => register(committing, again));
    expect(answers).toEqual(['repeated', 'refused already_decided', 'refused already_decided']);
  });
});

it('refuses a registration that is invalid, late, or for a transaction that the coordinator drives', () => {
  expect(register(tcc(), own('b', { after: ['ghost'] }))).toBe('refused not_registrable');
  expect(register(tcc().abort(), own('a'))).toBe('refused already_decided');
  for (const driven of [transaction(), transaction().abort(), transaction().call('a').call('b')]) {
    expect(driven.apply({ kind: 'registered', branch: branch('c') }).answer).toMatch(
      /^refused coordinator_driven: .* accepts no more branches/,
    );
    expect(driven.submit(['a', 'b']).answer).toMatch(/^refused coordinator_driven: .* needs no submit/);
  }
});

describe('a submit', () => {
  it('needs the list of branches unless it is for a message, and only a message can be delayed', () => {
    expect(tcc().submit(null).answer).toMatch(/^refused branches_differ: The list of branches is missing/);
    expect(tcc().submit(['a'], { delayMs: 5 }).answer).toMatch(/^refused delay_on_pattern/);
    expect(message().submit(null, { delayMs: 5 }).tx.decision).toEqual({ kind: 'commit', atMs: START_MS, notBeforeMs: START_MS + 5 });
  });

  it("counts the initiator's own calls as succeeded, and keeps the results of the coordinator's", () => {
    const driven = tcc({ branches: [own('a'), branch('b')] }).call('b', { kind: 'succeeded', result: '7' });
    expect(driven.submit(['a', 'b']).tx.branches.map(({ forward }) => forward.state)).toEqual([
      { kind: 'succeeded', by: 'initiator' },
      { kind: 'succeeded', by: 'answer', result: '7' },
    ]);
  });

  it('gets the time of its write, which an abort does not', () => {
    const timeOf = ({ tx }: Driven) => withCommitTime(tx, 5).decision;
    expect([timeOf(tcc().submit(['a'])), timeOf(tcc().abort())?.atMs, timeOf(tcc())]).toEqual([
      { kind: 'commit', atMs: 5 },
      START_MS,
      null,
    ]);
  });
});

describe("the options of a dtm client's decision", () => {
  const branches = [branch('a'), branch('b', { after: ['a'] })];
  const options = { headers: { user: 'bob' }, policyName: 'dtm.9.1.1.0', isConcurrent: true } as const;

  it('add headers, replace the policy and lift the order', () => {
    const { tx, due } = message({ ...dialect('msg'), branches }).submit(null, { options });
    expect(tx.definition).toMatchObject({
      policy: { name: 'dtm.9.1.1.0', version: 1 },
      dialect: { type: 'msg', headers: { tenant: 'a', user: 'bob' } },
    });
    expect([tx.policy.deadlineMs, due]).toEqual([9_000, ['a deliver', 'b deliver']]);
    expect(tcc(dialect('tcc')).abort({ options }).tx.policy.name).toBe('dtm.9.1.1.0');
  });

  it.each<[string, Partial<Definition>, typeof options | { headers: object } | undefined]>([
    ['there are none', dialect('msg'), undefined],
    ['they change nothing', dialect('msg'), { headers: { user: 'ada' } }],
    ["the transaction is not dtm's", {}, options],
  ])('leave the definition alone if %s', (_why, more, given) => {
    const driven = message({ ...more, branches });
    const { definition } = driven.tx;
    expect(driven.submit(null, { options: given as typeof options }).tx.definition).toBe(definition);
  });
});

describe('the check-back of a message', () => {
  it.each([
    ['workflow', 'if-workflow', 'aborted'],
    ['workflow', undefined, 'active'],
    ['msg', 'if-workflow', 'active'],
  ] as const)('for a dtm %s and an abort that answers it %s leaves it %s', (type, answersCheck, status) => {
    expect(message(dialect(type)).abort({ answersCheck }).tx.status).toBe(status);
  });

  it('is started by an abort that answers only for a workflow', () => {
    expect(message().abort({ answersCheck: 'if-workflow' }).due).toEqual([`${FUNCTION} check`]);
  });

  it('keeps its answer for the timeline', () => {
    expect(message().abort().call(FUNCTION).tx.check?.state).toEqual({ kind: 'succeeded', by: 'answer' });
    expect(message().abort().call(FUNCTION, REJECTION).tx).toMatchObject({ status: 'aborted', check: { state: REJECTION } });
  });

  it('is not started again by a later timer', () => {
    expect(message().wait(standard.deadlineMs!).call(FUNCTION, FAILURE).wait(1).due).toEqual([]);
  });
});

describe('the deadline of a dtm workflow', () => {
  const afterRegistration = (driven: Driven) => driven.apply({ kind: 'registered', branch: branch('b') }).plan.wakeAtMs! - START_MS;

  it('starts again with each registration, unlike that of other transactions', () => {
    expect([afterRegistration(message(dialect('workflow')).pass(10_000)), afterRegistration(message().pass(10_000))]).toEqual([
      40_000, 30_000,
    ]);
  });

  it.each([FAILURE, PENDING])('postpones a check-back whose last call was $kind', (outcome) => {
    expect(afterRegistration(message(dialect('workflow')).wait(30_000).call(FUNCTION, outcome))).toBe(60_000);
  });

  it('does not bring forward a check-back that must wait longer', () => {
    const driven = message(dialect('workflow')).wait(30_000).call(FUNCTION, { kind: 'pending', retryAfterMs: 50_000 });
    expect(afterRegistration(driven)).toBe(80_000);
  });
});

describe('the cause that an abort states', () => {
  const cause = { kind: 'error', error: { code: 'internal', thrown: { name: 'TypeError', message: 'secret' } } } as const;

  it('is stored, and published without the error', () => {
    const { tx } = tcc().abort({ cause }).reload();
    expect(tx.decision?.reason).toMatchObject(cause);
    const event = eventOf(null, tx, { version: 2, atMs: START_MS, participantOf: () => '' });
    expect(event?.decision?.reason).toEqual({ code: 'asked', message: 'asked for', kind: 'error' });
  });

  it('outlasts a restart during the check-back of a message', () => {
    const { tx } = message().abort({ cause }).reload().call(FUNCTION, REJECTION);
    expect(tx.decision?.reason).toMatchObject({ code: 'NO', kind: 'error' });
  });
});
