/** `FakeCoordinator`, with which users test their initiators, answers as a real coordinator with real participants does. */
import { FakeCoordinator, refuses } from '@assent/testing';
import { type Answer, send, startCoordinator, type TestCoordinator, type TestFolder, testFolder } from './support/coordinators.js';
import { refusal, ScriptedParticipant } from './support/scripted-participant.js';

type Request = readonly [method: 'GET' | 'POST', path: string, body?: object];

const seat = { contract: 'seats.sell', payload: { booking: 'b' } };
const freeze = { contract: 'wallet.freeze', payload: { amount: 1800 } };
const begin = (body: object): Request => ['POST', '/v1/transactions', { name: 'payment', ...body }];
const initiated = (gid: string) => begin({ gid, pattern: 'tcc', driver: 'initiator', branches: [] });
const to = (gid: string, command: string, body: object = {}): Request => ['POST', `/v1/transactions/${gid}/${command}`, body];

/** Each name is the gid, too. `wallet.freeze` always refuses. */
const scenarios: Readonly<Record<string, readonly Request[]>> = {
  'tcc-committed': [begin({ gid: 'tcc-committed', pattern: 'tcc', branches: [seat], wait: 'final' })],
  'tcc-refused': [begin({ gid: 'tcc-refused', pattern: 'tcc', branches: [freeze], wait: 'final' })],
  'saga-refused': [
    begin({ gid: 'saga-refused', pattern: 'saga', branches: [seat, freeze], wait: 'final' }),
    ['GET', '/v1/transactions/saga-refused'],
    ['GET', '/v1/transactions/saga-refused/wait?until=decided'],
  ],
  pivot: [begin({ gid: 'pivot', pattern: 'saga', branches: [{ ...seat, pivot: true }], wait: 'final' })],
  message: [begin({ gid: 'message', pattern: 'message', branches: [seat], wait: 'final' })],
  'by-initiator': [
    initiated('by-initiator'),
    to('by-initiator', 'branches', { ...seat, id: 'one' }),
    to('by-initiator', 'branches', { ...seat, id: 'one' }),
    to('by-initiator', 'branches', { ...seat, id: 'one', payload: {} }),
    to('by-initiator', 'submit', { branches: [] }),
    to('by-initiator', 'submit', { branches: ['one'], wait: 'final' }),
    to('by-initiator', 'abort', { reason: 'too late' }),
  ],
  'aborted-by-initiator': [
    initiated('aborted-by-initiator'),
    to('aborted-by-initiator', 'branches', { ...seat, id: 'one' }),
    to('aborted-by-initiator', 'abort', { reason: 'changed my mind', wait: 'final' }),
    to('aborted-by-initiator', 'submit', { branches: ['one'] }),
  ],
  'refused-to-initiator': [
    initiated('refused-to-initiator'),
    to('refused-to-initiator', 'branches', freeze),
    ['GET', '/v1/transactions/refused-to-initiator/wait?until=final'],
  ],
  repeated: [
    begin({ gid: 'repeated', pattern: 'tcc', branches: [seat], wait: 'final' }),
    begin({ gid: 'repeated', pattern: 'tcc', branches: [seat], wait: 'final' }),
    begin({ gid: 'repeated', pattern: 'tcc', branches: [] }),
    to('repeated', 'submit', { branches: [] }),
  ],
  invalid: [
    begin({ gid: 'invalid', pattern: 'tcc', branches: [seat, seat] }),
    begin({ gid: 'invalid', pattern: 'tcc', branches: [] }),
    begin({ gid: 'invalid', pattern: 'tcc', driver: 'initiator', branches: [seat] }),
    ['GET', '/v1/transactions/invalid'],
  ],
};

/** Differ by design: times, the number of writes, and titles of errors. */
const OWN: ReadonlySet<string> = new Set(['version', 'createdAt', 'deadlineAt', 'finishedAt', 'at', 'title']);

function comparable({ status, body }: Answer): unknown {
  const { safeToRepeatUntil: _retention, ...shown } = body;
  const text = JSON.stringify(shown, (name, value: unknown) => (OWN.has(name) && value !== null ? 'own' : value));
  return { status, body: JSON.parse(text) as unknown };
}

describe('FakeCoordinator', () => {
  let folder: TestFolder;
  let participant: ScriptedParticipant;
  let real: TestCoordinator;
  const fake = new FakeCoordinator({
    'seats.sell': () => ({ price: 1800 }),
    'wallet.freeze': refuses('INSUFFICIENT_FUNDS', 'no money'),
  });

  beforeAll(async () => {
    folder = testFolder();
    participant = await ScriptedParticipant.start();
    const key = `whsec_${Buffer.from('a key of both services, 32 bytes').toString('base64')}`;
    participant.key = key;
    for (const op of ['try', 'action', 'deliver']) {
      participant.on('seats.sell', op, () => ({ status: 200, body: { price: 1800 } }));
      participant.on('wallet.freeze', op, () => refusal('INSUFFICIENT_FUNDS', 'no money'));
    }
    real = await startCoordinator(folder, {
      ASSENT_PARTICIPANTS: `seats=${participant.url},wallet=${participant.url}`,
      ASSENT_PARTICIPANT_KEYS: `seats=${key},wallet=${key}`,
    });
    await fake.start();
  });
  afterAll(async () => {
    await fake.stop();
    await real.stop();
    await participant.stop();
    folder.remove();
  });

  it.each(Object.keys(scenarios))('answers like a real coordinator: %s', async (gid) => {
    const answersOf = async (url: string) => {
      const answers: unknown[] = [];
      for (const [method, path, body] of scenarios[gid]!) answers.push(comparable(await send(url, method, path, body)));
      return answers;
    };
    expect(await answersOf(fake.url)).toEqual(await answersOf(real.url));
    expect(fake.calls.filter((call) => call.gid === gid).map(({ contract, op }) => `${contract} ${op}`)).toEqual(participant.heard(gid));
  });
});
