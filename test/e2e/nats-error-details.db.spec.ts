/** The error of a service's own code reaches the coordinator over NATS under the same conditions as over HTTP. */
import { BusinessRejection, createParticipant } from '@assent/participant/standalone';
import { NatsBranchInvoker, NatsLink } from '@assent/transport';
import { aCall, always, key, ManualClock, outcomeIn } from '../../libs/transport/test/callers.js';
import { describeOnNats, type NatsServer, startNats } from '../support/nats.js';

const ignore = () => undefined;
const logger = { info: ignore, warn: ignore, error: ignore };
const thrown = { name: 'RangeError', message: 'the API key has expired' };

describeOnNats('the error of a handler', () => {
  let server: NatsServer;
  beforeAll(async () => {
    server = await startNats();
  });
  afterAll(() => server.stop());

  it.each([
    ['is sent', 'production', 'sent', thrown],
    ['is sent', 'development', undefined, thrown],
    ['is withheld', 'production', undefined, undefined],
    ['is withheld', 'development', 'withheld', undefined],
  ] as const)('%s in %s mode with errorDetails %s', async (_, mode, errorDetails, expected) => {
    const address = { servers: [server.url] };
    const flows = createParticipant({ name: 'flows', keys: key, nats: address, errorDetails, logger });
    flows.saga('buggy', {}, () => Promise.reject(new RangeError(thrown.message)));
    await flows.start();
    const link = NatsLink.open({ address, name: 'test' });
    const participants = [{ name: 'flows', key }];
    const invoker = new NatsBranchInvoker({ participants, link, mode, clock: new ManualClock(), wallClockMs: Date.now });
    try {
      const next = { branch: '_initiator', op: 'next', payload: '{"payload":{},"steps":{}}' } as const;
      const call = aCall({ ...next, endpoint: { contract: 'flows.buggy' }, begunAtMs: Date.now() });
      expect(outcomeIn(await invoker.invoke(call, always))).toEqual({
        kind: 'unknown',
        code: 'error_answer',
        message: expect.not.stringContaining(thrown.message),
        error: { code: 'internal', thrown: expected },
      });
    } finally {
      await invoker.close(0);
      await flows.stop();
    }
  });

  it('has the details of a rejection', async () => {
    const address = { servers: [server.url] };
    const flows = createParticipant({ name: 'flows', keys: key, nats: address, logger });
    flows.saga('order', {}, () => Promise.reject(new BusinessRejection('SOLD_OUT', 'no', { left: 3 })));
    await flows.start();
    const link = NatsLink.open({ address, name: 'test' });
    const invoker = new NatsBranchInvoker({
      participants: [{ name: 'flows', key }],
      link,
      mode: 'production',
      clock: new ManualClock(),
      wallClockMs: Date.now,
    });
    try {
      const next = { branch: '_initiator', op: 'next', payload: '{"payload":{},"steps":{}}' } as const;
      const call = aCall({ ...next, endpoint: { contract: 'flows.order' }, begunAtMs: Date.now() });
      expect(outcomeIn(await invoker.invoke(call, always))).toMatchObject({ kind: 'rejected', details: '{"left":3}' });
    } finally {
      await invoker.close(0);
      await flows.stop();
    }
  });
});
