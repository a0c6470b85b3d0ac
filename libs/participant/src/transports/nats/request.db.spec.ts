/** An eavesdropper that answers a participant's question about prepared XA branches before the coordinator does. */
import { AnswerSignatures, requestSignature } from '@assent/nats';
import { connect, type Msg, type NatsConnection } from '@nats-io/transport-node';
import { forge } from '../../../../../test/support/forged-answers.js';
import { describeOnNats, type NatsServer, startNats } from '../../../../../test/support/nats.js';
import { KEY } from '../../../test/support/running-service.js';
import { CoordinatorLink } from '../../core/coordinator/link.js';
import { requestOver } from './branch-server.js';

const signatures = new AnswerSignatures([KEY]);
const route = { path: '', subject: 'assent.registry.decisions', kind: 'decisions' };
const answerWith = (decision: string) => JSON.stringify({ status: 200, body: { decisions: [decision] } });

describeOnNats('a question to the coordinator that an eavesdropper answers first', () => {
  let server: NatsServer;
  let coordinator: NatsConnection;
  let thief: NatsConnection;
  let participant: NatsConnection;
  let isAnswered: boolean;

  async function answer(message: Msg): Promise<void> {
    const genuine = signatures.sign('coordinator', requestSignature(message.headers), answerWith('abort'));
    await forge(thief, message, { from: 'coordinator', key: KEY, genuine, packet: answerWith('commit') });
    if (isAnswered) message.respond(answerWith('abort'), { headers: genuine });
  }

  beforeAll(async () => {
    server = await startNats();
    const open = () => connect({ servers: server.url });
    [coordinator, thief, participant] = await Promise.all([open(), open(), open()]);
    coordinator.subscribe(route.subject, { callback: (_error, message) => void answer(message) });
    await coordinator.flush();
  });
  afterAll(async () => {
    await Promise.all([coordinator.close(), thief.close(), participant.close()]);
    await server.stop();
  });

  const ask = (timeoutMs: number) => {
    const overNats = (request: Parameters<typeof requestOver>[1]) => requestOver(participant, request, signatures);
    const link = new CoordinatorLink({ coordinator: undefined, signingKey: KEY, overNats });
    return link.sendSigned(route, { participant: 'theatre' }, timeoutMs, ({ body }) => body);
  };

  it('gets the decision of the coordinator', async () => {
    isAnswered = true;
    expect(await ask(60_000)).toEqual({ decisions: ['abort'] });
  });

  it('fails if the coordinator does not answer, and says what to check', async () => {
    isAnswered = false;
    await expect(ask(500)).rejects.toThrow('the answer is not signed with the key of this participant');
  });
});
