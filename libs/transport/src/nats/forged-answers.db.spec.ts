/** An eavesdropper that reads all calls, and answers each of them before the participant does. */
import { AnswerSignatures, requestSignature } from '@assent/nats';
import { connect, type Msg, type NatsConnection } from '@nats-io/transport-node';
import { forge } from '../../../../test/support/forged-answers.js';
import { describeOnNats, type NatsServer, startNats } from '../../../../test/support/nats.js';
import { until } from '../../../../test/support/until.js';
import { aCall, always, key, ManualClock, outcomeIn } from '../../test/callers.js';
import { NatsBranchInvoker, NatsLink } from '../index.js';

const success = '{"response":{"paid":true},"isDisposed":true}';
const signatures = new AnswerSignatures([key]);

describeOnNats('a call that an eavesdropper answers first', () => {
  let server: NatsServer;
  let participant: NatsConnection;
  let thief: NatsConnection;
  let invoker: NatsBranchInvoker;
  const clock = new ManualClock();
  let forged = 0;
  /** What the participant answers; `null`: nothing. */
  let genuine: string | null;

  async function answer(message: Msg): Promise<void> {
    const signed = signatures.sign('participant', requestSignature(message.headers), genuine ?? '');
    await forge(thief, message, { from: 'participant', key, genuine: signed, packet: success });
    forged += 1;
    if (genuine !== null) message.respond(genuine, { headers: signed });
  }

  beforeAll(async () => {
    server = await startNats();
    [participant, thief] = [await connect({ servers: server.url }), await connect({ servers: server.url })];
    participant.subscribe('assent.payment.>', { callback: (_error, message) => void answer(message) });
    await participant.flush();
    const link = NatsLink.open({ address: { servers: [server.url] }, name: 'test' });
    invoker = new NatsBranchInvoker({ participants: [{ name: 'payment', key }], link, clock, wallClockMs: Date.now });
  });
  afterAll(async () => {
    await invoker.close(0);
    await Promise.all([participant.close(), thief.close()]);
    await server.stop();
  });

  const call = async (op: 'try' | 'confirm') =>
    outcomeIn(await invoker.invoke(aCall({ op, endpoint: { contract: 'payment.charge' } }), always));

  it.each(['try', 'confirm'] as const)('has the outcome of the participant, for a %s', async (op) => {
    genuine = '{"err":{"assent":"rejected","code":"NO_MONEY","message":"the account is empty"}}';
    expect(await call(op)).toEqual({ kind: 'rejected', refusal: { code: 'NO_MONEY', message: 'the account is empty' } });
  });

  it('has an unknown outcome if the participant does not answer, and says what to check', async () => {
    genuine = null;
    forged = 0;
    const unanswered = call('try');
    await until('the answer is forged', () => forged === 1);
    // Its answer arrives after the forged ones of the first call.
    genuine = '{"response":{}}';
    await call('confirm');
    clock.pass(60_000);
    const outcome = await unanswered;
    expect(outcome).toMatchObject({ kind: 'unknown', code: 'answer_not_signed', message: expect.stringContaining('compare its key') });
  });
});
