/** What operators see of a saga as code, and how they move it on, over the REST API and the command line. */
import { makeApiKey } from '../../apps/coordinator/src/rest/access/index.js';
import { runCommand } from '../support/coordinator/run-command.js';
import { until } from '../support/until.js';
import { startCoordinator, type TestCoordinator, testFolder } from './support/coordinators.js';
import { ScriptedParticipant } from './support/scripted-participant.js';
import { everyStage, serveStages, stagedSaga } from './support/staged-saga.js';

const keys = { ada: makeApiKey(), bob: makeApiKey(), eve: makeApiKey(), root: makeApiKey() };
const folder = testFolder();
let assent: TestCoordinator;
let payment: ScriptedParticipant;

beforeAll(async () => {
  payment = await ScriptedParticipant.start();
  assent = await startCoordinator(folder, {
    ASSENT_AUTH: 'on',
    ASSENT_API_KEYS: `ada:operator=${keys.ada},bob:operator=${keys.bob},eve:viewer=${keys.eve},root:admin=${keys.root}`,
    ASSENT_PARTICIPANTS: `payment=${payment.url}`,
  });
  payment.key = assent.key('payment');
  serveStages(payment);
});

afterAll(async () => {
  await assent.stop();
  await payment.stop();
  folder.remove();
});

const post = (path: string, body: object, who: keyof typeof keys = 'root') => assent.post(path, body, { 'x-api-key': keys[who] });
const read = async (path: string, who: keyof typeof keys) =>
  (await fetch(assent.url + path, { headers: { 'x-api-key': keys[who] } })).text();

async function cli(...args: readonly string[]): Promise<string> {
  const { lines, complaint } = await runCommand({ ASSENT_URL: assent.url, ASSENT_KEY: keys.ada }, ...args);
  return [...lines, complaint].join('\n').trim();
}

async function showing(gid: string, text: string): Promise<string> {
  let shown = '';
  const isShown = async () => {
    shown = await cli('show', gid);
    return shown.includes(text);
  };
  await until(`${gid} shows ${text}`, isShown, { withinMs: 60_000 }).catch(() => expect(shown).toContain(text));
  // The command sends several requests, so other parts of that output may be older than the text.
  return cli('show', gid);
}

it('shows everything that ran in order, and takes a signal and a wake from the command line', async () => {
  await post('/v1/transactions', stagedSaga('trip', ...everyStage));
  expect(await showing('trip', 'waiting for the signal "approved"')).toMatch(
    /4 of 4 done.*Progress: \{"stage":3\}.*price +value +recorded/s,
  );
  expect(await cli('list', '--key', 'trip')).toContain('(waits for signal approved)');
  expect(await cli('wake', 'trip', '--reason', 'now')).toContain('is not sleeping');
  const signal = ['signal', 'trip', 'approved', '{ "iban": "DE02" }', '--reason', 'by phone'];
  expect(await cli(...signal, '--dry-run')).toContain(
    'ends the wait for it, and the saga function continues. Called now: the saga function',
  );
  expect(await cli(...signal)).toContain('Done: signal');
  await showing('trip', 'asleep until');
  expect(await cli(...signal)).toContain('has this signal');
  expect(await cli('wake', 'trip', '--reason', 'now', '--dry-run')).toContain('The sleep "nap" ends 24 h early.');
  expect(await cli('wake', 'trip', '--reason', 'now')).toContain('Done: wake');
  // These two steps run concurrently, so either can come first.
  const rejected = 'payment.decline action .*rejected .*; passed to the saga function';
  const givenUp = String.raw`lounge was given up \(timed_out\)`;
  const story = [
    'COMMITTED .*; 6 of 6 done',
    'recorded the value "price"',
    String.raw`requested payment.charge \(flight\), payment.charge \(hotel\)`,
    `(${rejected}.*${givenUp}|${givenUp}.*${rejected})`,
    'requested card, child saga extras',
    'waits for the signal "approved" until',
    'signal "approved" received from ada',
    'the wait for "approved" ended',
    'sleeps in "nap"',
    'ada: wake',
    'payment.mail deliver succeeded',
  ];
  expect(await showing('trip', 'COMMITTED')).toMatch(new RegExp(story.join('.*'), 's'));
  expect(JSON.parse(await cli('history', 'trip'))).toMatchObject({
    ...{ gid: 'trip', saga: 'payment.staged', status: 'committed' },
    history: { steps: { price: { value: { cents: 1200 } }, approval: { result: { iban: 'DE02' } } } },
  });
  const seenByViewer = await read('/v1/transactions/trip?include=audit', 'eve');
  expect(seenByViewer).toMatch(/"signal":"approved","signalId":"approved".*"read-payload"/);
  expect(seenByViewer).not.toContain('DE02');
});

it('blames a failing function, and not the rejection that it was told of', async () => {
  await post(
    '/v1/transactions',
    stagedSaga('broken', { a: { contract: 'payment.charge' } }, { b: { contract: 'payment.decline' } }, { crash: {} }),
  );
  const shown = await showing('broken', 'payment.staged failed (http_500');
  expect(shown).toContain('1 of 1 done; asking payment.staged for its next steps');
  await cli('abort', 'broken', '--reason', 'tidy');
});

it('aborts a held child only by force, and says what that means for its parent', async () => {
  await post(
    '/v1/transactions',
    stagedSaga('parent', { kid: { child: 'payment.staged', payload: { stages: [] } } }, { go: { signal: 'go' } }),
  );
  const [child = ''] = /child-\w+/.exec(await showing('parent', 'waiting for the signal')) ?? [];
  expect(await cli('show', child)).toContain('waiting for the decision of its parent parent');
  expect(await cli('abort', 'parent', '--reason', 'x', '--dry-run')).toContain(`These child sagas abort too: ${child}.`);
  expect(await cli('abort', child, '--reason', 'x')).toContain('force_required');
  expect(await cli('abort', child, '--reason', 'x', '--force', '--dry-run')).toContain(
    'If its parent parent later commits, the parent is parked',
  );
  expect(await cli('abort', child, '--reason', 'x', '--force')).toContain('Done: abort');
});

it('sends a signal only after its approval, and hides its payload from viewers', async () => {
  await post('/v1/approval-rules', { action: 'signal', role: 'operator' });
  await post('/v1/transactions', stagedSaga('approved', { go: { signal: 'go' } }));
  await showing('approved', 'waiting for the signal');
  const { body } = await post('/v1/transactions/approved/actions/signal', { name: 'go', payload: { iban: 'DE02' }, reason: 'x' }, 'ada');
  const path = `/v1/approvals/${String(body.approval)}`;
  expect(await read(path, 'bob')).toContain('DE02');
  expect(await read(path, 'eve')).not.toContain('DE02');
  expect(await cli('show', 'approved')).toContain('waiting for the signal');
  expect((await post(`${path}/approve`, { comment: 'checked' }, 'bob')).status).toBe(200);
  await showing('approved', 'COMMITTED');
  expect(await read(path, 'eve')).not.toContain('DE02');
});

it('needs an approval to report a failure to a saga function, and takes a result for a step that has succeeded', async () => {
  await post('/v1/approval-rules', { action: 'abort', role: 'operator' });
  await post('/v1/transactions', stagedSaga('card', { charge: { contract: 'payment.slow' } }));
  await showing('card', 'still pending');
  const resolve = ['resolve', 'card', '--branch', 'charge', '--op', 'action', '--force', '--reason', 'by hand', '--outcome'];
  expect(await cli(...resolve, 'failed', '--dry-run')).toContain('Unless it catches it, the saga aborts.');
  expect(await cli(...resolve, 'failed')).toContain('A second person must approve this');
  expect(await cli(...resolve, 'failed', '--result', '1')).toContain('invalid_request');
  expect(await cli(...resolve, 'succeeded', '--dry-run')).toContain('the saga function receives no result for "charge"');
  const withResult = [...resolve, 'succeeded', '--result', '["ch_1",null]'];
  expect(await cli(...withResult, '--dry-run')).not.toContain('the saga function receives no result');
  expect(await cli(...withResult)).toContain('Done: resolve');
  await showing('card', 'COMMITTED');
  expect(JSON.parse(await cli('history', 'card'))).toMatchObject({ history: { steps: { charge: { result: ['ch_1', null] } } } });
  expect(await read('/v1/transactions/card?include=audit', 'eve')).not.toContain('ch_1');
});

it('finds, pauses and aborts an independent child through its parent', async () => {
  const kid = { child: 'payment.staged', compensate: 'none', payload: { stages: [{ go: { signal: 'paid', timeoutMs: 86_400_000 } }] } };
  await post('/v1/transactions', stagedSaga('payout', { kid }));
  const filters = ['--parent', 'payout', '--saga', 'payment.staged', '--signal', 'paid'];
  await until('the child waits', async () => (await cli('list', ...filters)).includes('(child of payout)'), { withinMs: 60_000 });
  expect(await cli('abort', 'payout', '--reason', 'x', '--dry-run')).toMatch(/not affected and keep running.*: kid \(child-/);
  expect(await cli('pause', 'payout', '--reason', 'x', '--dry-run')).toContain('"kid/paid" times out in 24 h');
  expect(await cli('pause', 'payout', '--reason', 'x')).toContain('Done: pause of transaction payout and 1 child saga.');
  expect((await post('/v1/transactions/payout/actions/abort', { children: true, reason: 'x' })).body.changedChildren).toBe(1);
  expect(await cli('list', '--find', 'payout')).toMatch(/payout .*abort.*child-\w+ .*aborted/s);
});
