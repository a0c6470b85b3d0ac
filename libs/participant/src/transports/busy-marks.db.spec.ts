/** Each transport tells a step that is merely busy from one that has called `pending`, because only the latter suspends its saga. */
import { describeOnNats, type NatsServer, startNats } from '../../../../test/support/nats.js';
import { until } from '../../../../test/support/until.js';
import { allLinesOf, batchRequest, callThat } from '../../test/support/batches.js';
import { openSqlite } from '../../test/support/data-sources.js';
import { Latch } from '../../test/support/latch.js';
import { ask, runServiceOnNats } from '../../test/support/nats-service.js';
import { callerAt, newGid } from '../../test/support/running-service.js';
import { Action, BarrierBusy, type BranchContext, SagaStep } from '../index.js';

let provider: Latch;

@SagaStep('flows.charge', { external: true, compensate: 'none' })
class Charge {
  @Action()
  async charge() {
    await provider.opened;
    return { id: 'ch_1' };
  }
}

/** It is too early at the first attempt, and then starts a job. */
@SagaStep('flows.pack', { compensate: 'none' })
class Pack {
  @Action()
  pack(_payload: unknown, branch: BranchContext) {
    if (branch.attempt === 1) throw new BarrierBusy('The warehouse is not open yet');
    branch.pending();
  }
}

interface Call {
  readonly gid: string;
  readonly contract: string;
  readonly attempt: number;
}

/** A call waits for an external handler during a part of its timeout. */
const timeoutMsOf = ({ contract }: Call) => (contract === 'flows.charge' ? 50 : 60_000);
const wordsOf = (call: Call) => ({ ...call, op: 'action', headers: { 'assent-timeout-ms': String(timeoutMsOf(call)) } });

describeOnNats('the response for a step without an outcome', () => {
  let nats: NatsServer;
  let service: Awaited<ReturnType<typeof runServiceOnNats>>;
  let url: string;

  beforeAll(async () => {
    nats = await startNats();
    const options = { name: 'flows', http: 'served', batches: true } as const;
    service = await runServiceOnNats(await openSqlite()(), `127.0.0.1:${nats.port}`, options, [Charge, Pack]);
    await service.app.listen(0, '127.0.0.1');
    url = await service.app.getUrl();
  });
  beforeEach(() => {
    provider = new Latch();
  });
  afterEach(() => provider.open());
  afterAll(() => service.close().then(() => nats.stop()));

  async function overHttp(call: Call): Promise<object> {
    const { status, body } = await callerAt(url).call(wordsOf(call));
    return { status, body };
  }

  async function inBatch(call: Call): Promise<object> {
    const batched = callThat('succeed', { ...call, op: 'action', body: '{}', timeoutMs: timeoutMsOf(call) });
    const [line] = await allLinesOf(await fetch(batchRequest(url, [batched])));
    return { status: line?.status, body: JSON.parse(line?.body ?? '{}') as object };
  }

  async function overNats(call: Call): Promise<object> {
    const { response, busy } = await ask(service.connection, wordsOf(call));
    return { response, busy };
  }

  const http = {
    running: { status: 202, body: { busy: true } },
    tooEarly: { status: 425, body: expect.objectContaining({ code: 'still_running' }) as object },
    pending: { status: 202, body: {} },
    charged: { status: 200, body: { id: 'ch_1' } },
  };
  const busyPacket = { response: { assent: 'pending' }, busy: true };
  const packets = {
    running: busyPacket,
    tooEarly: busyPacket,
    pending: { response: { assent: 'pending' } },
    charged: { response: { id: 'ch_1' } },
  };

  describe.each([
    ['over HTTP', overHttp, http],
    ['in a batch', inBatch, http],
    ['over NATS', overNats, packets],
  ])('%s', (_transport, send, expected) => {
    it('is busy for as long as an external handler waits for its provider', async () => {
      const call = { gid: newGid(), contract: 'flows.charge' };
      expect(await send({ ...call, attempt: 1 })).toEqual(expected.running);
      expect(await send({ ...call, attempt: 2 })).toEqual(expected.running);
      provider.open();
      await until('the step has succeeded', async () => JSON.stringify(await send({ ...call, attempt: 3 })).includes('ch_1'));
      expect(await send({ ...call, attempt: 4 })).toEqual(expected.charged);
    });

    it('is no longer busy once its handler has called pending, also at the next poll', async () => {
      const call = { gid: newGid(), contract: 'flows.pack' };
      expect(await send({ ...call, attempt: 1 })).toEqual(expected.tooEarly);
      expect(await send({ ...call, attempt: 2 })).toEqual(expected.pending);
      expect(await send({ ...call, attempt: 3 })).toEqual(expected.pending);
    });
  });
});
