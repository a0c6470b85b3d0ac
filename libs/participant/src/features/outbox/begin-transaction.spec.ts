/** What the coordinator's answer to a begin from the outbox means. */
import type { CoordinatorAnswer, CoordinatorLink } from '../../core/coordinator/link.js';
import { beginTransaction } from './transaction-relay.js';

const APPENDED_MS = Date.parse('2026-03-01T12:00:00Z');
const message = { seq: 1, topic: 'transaction', id: 'g1', payload: '{}', trace: null, createdAtMs: APPENDED_MS, attempts: 0 };

async function kindFor(status: number, body: object): Promise<string> {
  const send = (_path: string, _text: string, _timeoutMs: number, read: (answer: CoordinatorAnswer) => unknown) =>
    Promise.resolve({ status, body }).then(read);
  const { kind, problem } = await beginTransaction({ send } as unknown as CoordinatorLink, message);
  return problem === undefined ? kind : `${kind}: ${problem}`;
}

it.each(['gid_expired', 'gid_conflict', 'no_branches', 'code_not_allowed', 'endpoint_incomplete'])('%s is final', async (code) => {
  expect(await kindFor(409, { code, detail: 'no' })).toBe(`failed: 409 ${code} no`);
});

it.each(['unknown_participant', 'unknown_policy', 'invalid_credentials', 'invalid_request'])('%s can end', async (code) => {
  expect(await kindFor(422, { code, detail: 'no' })).toBe(`held: 422 ${code} no`);
});

it('A coordinator that is stopping, or another server, has not answered', async () => {
  expect(await kindFor(503, { code: 'draining' })).toMatch(/^away: /);
  expect(await kindFor(429, {})).toMatch(/^away: /);
  expect(await kindFor(502, {})).toMatch(/^away: /);
  expect(await kindFor(404, {})).toBe('away: the coordinator does not answer: 404 from another server');
});

it.each([
  [429, 'overloaded'],
  [503, 'older_node_alive'],
])('%s %s concerns only this transaction', async (status, code) => {
  expect(await kindFor(status, { code })).toBe(`busy: ${status} ${code}`);
});

it('A transaction that existed long before its message had another cause', async () => {
  expect(await kindFor(202, { gid: 'g1', createdAt: '2026-03-01T12:00:01Z' })).toBe('sent');
  expect(await kindFor(200, { gid: 'g1', resumed: true, createdAt: '2026-03-01T12:00:01Z' })).toBe('sent');
  const since = '2026-02-01T12:00:00Z';
  expect(await kindFor(200, { gid: 'g1', resumed: true, createdAt: since })).toMatch(`sent: this transaction exists since ${since}`);
});

describe('a signal that a successor has accepted', () => {
  const SUCCESSOR = `next-${'0'.repeat(32)}`;

  async function resend(...answers: CoordinatorAnswer[]) {
    const asked: unknown[] = [];
    const send = (path: string, _text: string, _timeoutMs: number, read: (answer: CoordinatorAnswer) => unknown) => {
      asked.push(path.split('/')[3]);
      return Promise.resolve(answers.shift()!).then(read);
    };
    const payload = JSON.stringify({ signal: { target: 'first', name: 'add', payload: {} }, recipient: SUCCESSOR });
    return { asked, ...(await beginTransaction({ send } as unknown as CoordinatorLink, { ...message, payload })) };
  }

  it('is always resent to that one, because the latest may have forgotten it', async () => {
    const delivery = await resend({ status: 200, body: { gid: 'latest', duplicate: true } });
    expect(delivery).toEqual({ asked: [SUCCESSOR], kind: 'sent' });
  });

  it('is resent to its target if that successor was lost', async () => {
    const delivery = await resend({ status: 404, body: { code: 'not_found' } }, { status: 200, body: { gid: 'first' } });
    expect(delivery).toEqual({ asked: [SUCCESSOR, 'first'], kind: 'sent', recipient: 'first' });
  });
});
