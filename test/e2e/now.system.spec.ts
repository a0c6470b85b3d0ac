/** `GET /v1/now`: it names the participant that causes a problem, whichever node responds, and is calm without one. */
import { randomUUID } from 'node:crypto';
import { request } from 'undici';
import { coordinatorServer, describeOn } from '../support/databases.js';
import { until } from '../support/until.js';
import { startCoordinator, type TestCoordinator, type TestFolder, testFolder } from './support/coordinators.js';
import { type ScriptedAnswer, ScriptedParticipant } from './support/scripted-participant.js';
import { SharedDatabase } from './support/shared-database.js';

interface Shown {
  readonly problems: readonly {
    readonly kind: string;
    readonly participant: string | null;
    readonly count: number;
    readonly title: string;
  }[];
  readonly causes: readonly Readonly<Record<string, unknown>>[];
  readonly nodes: readonly Readonly<Record<string, unknown>>[];
}

describe('The overview', () => {
  let folder: TestFolder;
  let payment: ScriptedParticipant;
  let node: TestCoordinator;
  let answer: ScriptedAnswer;

  beforeEach(async () => {
    folder = testFolder();
    payment = await ScriptedParticipant.start();
    answer = { status: 204 };
    payment.on('payment.charge', 'action', () => answer);
    node = await startCoordinator(folder, { ASSENT_PARTICIPANTS: `payment=${payment.url}`, ASSENT_DRAIN_MS: '100' });
    payment.key = node.key('payment');
  });
  afterEach(async () => {
    await payment.stop();
    await node.stop();
    folder.remove();
  });

  const shown = async () => (await node.get('/v1/now')).body as unknown as Shown;
  const charge = () =>
    node.post('/v1/transactions', { gid: randomUUID(), pattern: 'saga', policy: 'patient', branches: [{ contract: 'payment.charge' }] });

  it('names a participant that does not respond until it responds again', async () => {
    expect(await shown()).toMatchObject({ problems: [], causes: [], nodes: [{ state: 'ready' }] });
    answer = { status: 'none' };
    await Promise.all([charge(), charge(), charge()]);
    await until('the participant is named', async () => (await shown()).problems.length > 0);
    const [problem] = (await shown()).problems;
    expect(problem).toMatchObject({
      kind: 'breaker_open',
      severity: 'critical',
      participant: 'payment',
      title: 'payment does not respond',
    });
    await until('its transactions are counted', async () => (await shown()).problems[0]?.count === 3);
    const found = async (query: string) => (await node.get(`/v1/transactions?${query}`)).body.items as unknown as readonly object[];
    await until('they are listed', async () => (await found('recovery=automatic&op=action')).length === 3);
    expect(await found('recovery=manual')).toEqual([]);
    answer = { status: 204 };
    await until('nothing is wrong', async () => (await shown()).problems.length === 0);
  });

  it('has no body while nothing changes', async () => {
    let etag = '';
    await until('a response is 304', async () => {
      const { statusCode, headers, body } = await request(`${node.url}/v1/now`, { headers: { 'if-none-match': etag } });
      etag = String(headers.etag);
      return statusCode === 304 && (await body.text()) === '';
    });
  });

  it('names a paused participant for which transactions wait', async () => {
    await node.post('/v1/participants/payment/pause', { reason: 'its disk is being changed' });
    await charge();
    await until('the participant is named', async () => (await shown()).problems.length > 0);
    expect((await shown()).problems).toMatchObject([{ kind: 'paused', participant: 'payment', title: 'payment is paused', count: 1 }]);
  });
});

describeOn(coordinatorServer, 'The overview of two nodes', () => {
  it('has the participant that only the other node has called', async () => {
    const folder = testFolder();
    const payment = await ScriptedParticipant.start();
    const database = await SharedDatabase.create();
    const nodes: TestCoordinator[] = [];
    try {
      payment.on('payment.charge', 'action', () => ({ status: 'none' }));
      for (const name of ['a', 'b']) {
        const environment = { ASSENT_DATABASE_URL: database.url, ASSENT_NODE_NAME: name, ASSENT_PARTICIPANTS: `payment=${payment.url}` };
        nodes.push(await startCoordinator(folder, { ...environment, ASSENT_DRAIN_MS: '100' }));
      }
      const [a, b] = nodes as [TestCoordinator, TestCoordinator];
      payment.key = a.key('payment');
      const branches = [{ contract: 'payment.charge' }];
      for (let count = 0; count < 3; count += 1)
        await a.post('/v1/transactions', { gid: randomUUID(), pattern: 'saga', policy: 'patient', branches });
      await until('b names the participant', async () => {
        const { problems, nodes: shown } = (await b.get('/v1/now')).body as unknown as Shown;
        return problems[0]?.participant === 'payment' && shown.length === 2;
      });
      const breakerAt = async (node: TestCoordinator) =>
        (await node.get('/v1/participants/payment')).body.breaker as unknown as { readonly state: string };
      expect((await breakerAt(b)).state).not.toBe('closed');
    } finally {
      for (const node of nodes) await node.stop();
      await payment.stop();
      await database.drop();
      folder.remove();
    }
  });
});
