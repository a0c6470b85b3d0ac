/** Calls over NATS during faults of the broker or the participant. */
import { AnswerSignatures, requestSignature } from '@assent/nats';
import { connect, type Msg, type NatsConnection } from '@nats-io/transport-node';
import { describeOnNats, type NatsServer, startNats } from '../../../../test/support/nats.js';
import { until } from '../../../../test/support/until.js';
import { aCall, always, key, outcomeIn, realClock } from '../../test/callers.js';
import { NatsBranchInvoker, NatsLink } from '../index.js';

const signatures = new AnswerSignatures([key]);
const respond = (message: Msg, packet: string | Buffer) =>
  message.respond(packet, { headers: signatures.sign('participant', requestSignature(message.headers), packet) });

describeOnNats('a call over NATS during a failure', () => {
  let server: NatsServer;
  let participant: NatsConnection;
  let heard: Msg[];
  let answer: (message: Msg) => void;
  const states: string[] = [];

  beforeAll(async () => {
    server = await startNats();
    participant = await connect({ servers: server.url, maxReconnectAttempts: -1, reconnectTimeWait: 20, reconnectJitter: 1 });
    participant.subscribe('assent.inventory.reserve.*', {
      callback: (_error, message) => {
        heard.push(message);
        answer(message);
      },
    });
    await participant.flush();
  });
  afterAll(async () => {
    await participant.close();
    await server.stop();
  });
  beforeEach(() => {
    heard = [];
    answer = (message) => respond(message, '{"response":{"ok":true}}');
  });

  const anInvoker = (): NatsBranchInvoker => {
    states.length = 0;
    const link = NatsLink.open({ address: { servers: [server.url] }, name: 'test', onChange: (state) => states.push(state) });
    const participants = [
      { name: 'inventory', key },
      { name: 'payment', key },
    ];
    return new NatsBranchInvoker({ participants, link, clock: realClock, wallClockMs: Date.now });
  };
  const callOnce = async (of: Parameters<typeof aCall>[0] = {}) => {
    const invoker = anInvoker();
    const outcome = outcomeIn(await invoker.invoke(aCall(of), always));
    await invoker.close(0);
    return outcome;
  };

  it('has an unknown outcome at once if no instance serves the contract', async () => {
    const outcome = await callOnce({ endpoint: { contract: 'payment.charge' }, timeoutMs: 60_000 });
    expect(outcome).toMatchObject({ kind: 'unknown', code: 'no_responders' });
  });

  it.each([
    ['that is not JSON', 'oops', 'bad_answer'],
    ['that is a list', '[]', 'bad_answer'],
    ['of another service', '{"ok":true}', 'bad_answer'],
    ['that is not UTF-8', Buffer.from('{"response":"M\u00fcller"}', 'latin1'), 'bad_answer'],
    ['to another request', '{"response":1,"id":"other"}', 'bad_answer'],
    ['with the error of a handler that threw', '{"err":{"status":"error","message":"Internal server error"}}', 'error_answer'],
    ['with an error of one word', '{"err":"There is no matching message handler"}', 'error_answer'],
    ['with an empty error', '{"err":""}', 'error_answer'],
    ['with the error of a service that means something else', '{"err":{"code":"OUT_OF_STOCK","message":"sold out"}}', 'error_answer'],
    ['with a refusal in other words', '{"err":{"assent":"REJECTED","code":"NO"}}', 'error_answer'],
    ['with a refusal and a result', '{"err":{"assent":"rejected"},"response":{}}', 'malformed_refusal'],
  ])('has an unknown outcome after a response %s', async (_what, text, code) => {
    answer = (message) => respond(message, text);
    expect(await callOnce()).toMatchObject({ kind: 'unknown', code });
  });

  it('ignores an empty error, which older services send', async () => {
    answer = (message) => respond(message, '{"err":null,"response":{"ok":true},"isDisposed":true}');
    expect(await callOnce()).toEqual({ kind: 'succeeded', result: '{"ok":true}' });
  });

  it('preserves the text of a result', async () => {
    const result = '{ "id": 9007199254740993, "id": [-0.0, ":,}\\"", "\\u00e9"] }';
    answer = (message) => respond(message, `{"a":{"response":1},"response" : ${result} ,"isDisposed":true}`);
    expect(await callOnce()).toEqual({ kind: 'succeeded', result });
  });

  it('accepts a result that only resembles a pending response', async () => {
    answer = (message) => respond(message, '{"response":{"assent":"pending","order":7}}');
    expect(await callOnce()).toEqual({ kind: 'succeeded', result: '{"assent":"pending","order":7}' });
  });

  it('is not sent if it exceeds the limit of the server', async () => {
    const outcome = await callOnce({ payload: JSON.stringify('x'.repeat(1_100_000)) });
    expect([outcome, heard.length]).toEqual([expect.objectContaining({ kind: 'unknown', code: 'bad_call' }), 0]);
  });

  it('has an unknown outcome at once if the broker crashes, and the next call succeeds after its recovery', async () => {
    answer = () => undefined;
    const invoker = anInvoker();
    const first = invoker.invoke(aCall({ timeoutMs: 60_000 }), always);
    await until('the call has arrived', () => heard.length === 1);
    await server.kill();
    expect(outcomeIn(await first)).toMatchObject({ kind: 'unknown', code: 'reset' });

    answer = (message) => respond(message, '{"response":{"ok":true}}');
    const asked: number[] = [];
    const maySend = () => {
      asked.push(performance.now());
      return true;
    };
    const second = invoker.invoke(aCall({ attempt: 2, timeoutMs: 60_000 }), maySend);
    expect(asked).toEqual([]);
    await server.restart();
    // Broker and participant reconnect in any order; until both have, a call finds no responder.
    const outcomes = [outcomeIn(await second)];
    for (let attempt = 3; outcomes.at(-1)?.kind !== 'succeeded' && attempt < 3_000; attempt++) {
      await new Promise((resolve) => setTimeout(resolve, 20));
      outcomes.push(outcomeIn(await invoker.invoke(aCall({ attempt, timeoutMs: 60_000 }), always)));
    }
    await invoker.close(0);
    expect([asked.length, outcomes.at(-1), states]).toEqual([
      1,
      { kind: 'succeeded', result: '{"ok":true}' },
      ['connected', 'disconnected', 'connected', 'disconnected'],
    ]);
  });

  it('times out while the broker is unavailable, and does not arrive later', async () => {
    const invoker = anInvoker();
    await invoker.invoke(aCall(), always);
    await server.kill();
    await until('the connection is lost', () => states.at(-1) === 'disconnected');
    heard = [];
    const end = await invoker.invoke(aCall({ attempt: 2, timeoutMs: 120 }), always);
    expect(outcomeIn(end)).toMatchObject({ kind: 'unknown', code: 'connect_failed' });
    await server.restart();
    await until('the connection is back', () => states.at(-1) === 'connected');
    const withdrawn = await invoker.invoke(aCall({ attempt: 3 }), () => false);
    await participant.flush();
    await invoker.close(0);
    expect([withdrawn.kind, heard.length]).toEqual(['withdrawn', 0]);
  });

  it('does not block the shutdown of a coordinator that never reached a broker', async () => {
    const link = NatsLink.open({ address: { servers: ['127.0.0.1:1'] }, name: 'test' });
    const invoker = new NatsBranchInvoker({ participants: [{ name: 'inventory', key }], link, clock: realClock, wallClockMs: Date.now });
    const call = invoker.invoke(aCall({ timeoutMs: 60_000 }), always);
    const begun = performance.now();
    await invoker.close(20);
    expect(outcomeIn(await call)).toMatchObject({ code: 'shutting_down' });
    expect(performance.now() - begun).toBeLessThan(60_000);
  });

  it('is validated in the configuration', () => {
    const link = NatsLink.open({ address: { servers: ['127.0.0.1:1'] }, name: 'test' });
    const wrong = [{ name: 'a.b', key: 'secret-one', concurrency: 0 }];
    const attempt = () => new NatsBranchInvoker({ participants: wrong, link, clock: realClock, wallClockMs: Date.now });
    expect(attempt).toThrow(/a\.b: A name.*\n.*A key must begin with whsec_.*\n.*concurrency/);
    expect(attempt).not.toThrow(/secret-one/);
    return link.close();
  });
});
