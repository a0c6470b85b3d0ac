/** The rows that nodes read for the signals to one saga grow no faster than their number, although each signal loads the saga. */
import { DataSource } from 'typeorm';
import { coordinatorServer, describeOn } from '../support/databases.js';
import type { TestCoordinator } from './support/coordinators.js';
import { groundOn } from './support/databases.js';
import { ScriptedParticipant } from './support/scripted-participant.js';

const KEY = `whsec_${Buffer.alloc(32, 5).toString('base64')}`;
const SIGNALS = 90;
/** These are long enough to leave the saga's row. */
const payloadOf = (place: number) => ({ text: `${place}`.padEnd(500, 'x') });

describeOn(coordinatorServer, 'Many signals to one saga', (dbms) => {
  const ground = groundOn(dbms);
  let participant: ScriptedParticipant;
  const nodes: TestCoordinator[] = [];
  let received: unknown[];

  beforeAll(async () => {
    participant = await ScriptedParticipant.start();
    participant.key = KEY;
    participant.on('order.listen', 'next', ({ body }) => {
      const { steps } = JSON.parse(body) as { steps: Record<string, { result: unknown }> };
      received = Object.values(steps).map(({ result }) => result);
      return { status: 202, body: { steps: { [`wait-${received.length}`]: { signal: 'go' } }, wait: 'any' } };
    });
    const environment = { ASSENT_PARTICIPANTS: `order=${participant.url}`, ASSENT_PARTICIPANT_KEYS: `order=${KEY}` };
    for (const name of ['a', 'b']) nodes.push(await ground().start({ ...environment, ASSENT_NODE_NAME: name }));
  });
  afterEach(() => jest.restoreAllMocks());
  afterAll(async () => {
    for (const node of nodes) await node.stop();
    await participant.stop();
  });

  /** Sends the signals to the nodes in turn, every third one by key, and returns how many segments and payloads they have read. */
  async function textsReadFor(count: number): Promise<number> {
    const query = jest.spyOn(DataSource.prototype, 'query');
    const [gid, suspended] = [`saga-${count}`, { wait: 'suspended', timeoutMs: 50_000 }];
    await nodes[0]!.post('/v1/transactions', {
      gid,
      key: gid,
      pattern: 'saga',
      policy: 'patient',
      code: { contract: 'order.listen' },
      ...suspended,
    });
    const payloads = Array.from({ length: count }, (_, place) => payloadOf(place));
    for (const [place, payload] of payloads.entries()) {
      const [node, signal] = [nodes[place % 2]!, { name: 'go', id: `s${place}`, payload, ...suspended }];
      if (place % 3 === 0) await node.post('/v1/signals', { target: { saga: 'order.listen', key: gid }, ...signal });
      else await node.post(`/v1/transactions/${gid}/signals`, signal);
    }
    expect(received).toEqual(payloads);
    const reads = query.mock.results.filter((_, at) => query.mock.calls[at]![0].includes('transaction_text'));
    return (await Promise.all(reads.map(({ value }) => value as Promise<unknown[]>))).flat().length;
  }

  it('read fewer than three texts each, also if they arrive at two nodes in turn', async () => {
    const texts = await textsReadFor(SIGNALS);
    expect(texts).toBeGreaterThan(0);
    expect(texts).toBeLessThan(3 * SIGNALS);
  });
});
