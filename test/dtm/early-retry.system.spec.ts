/** A client of dtm asks for a retry as soon as a call has failed, which is before the coordinator writes that failure. */
import { answer } from '../../libs/transport/test/scripted-server.js';
import { until } from '../support/until.js';
import { SUCCESS, Wire } from './support/wire.js';

let wire: Wire;
beforeAll(async () => {
  wire = await Wire.start();
});
afterAll(() => wire.stop());
beforeEach(() => wire.forget());

/** Unlike the stored view, a dry run shows the state in memory. */
async function untilFailed(gid: string): Promise<void> {
  await until('the participant is called', () => wire.calls.length > 0);
  await until('the coordinator has the failure', async () => {
    const { status, body } = await wire.coordinator.post(`/v1/transactions/${gid}/actions/retry`, { dryRun: true, reason: 'a test' });
    return status === 200 && !JSON.stringify(body).includes('already asking');
  });
  wire.script({});
}

it.each(['resetNextCronTime', 'submit'])('%s repeats a step that has just failed', async (route) => {
  wire.script({ pay: answer(500) });
  const saga = { ...wire.saga(route, 'pay'), retry_interval: 3_600 };
  await wire.post('submit', saga);
  await untilFailed(saga.gid);
  expect(await wire.post(route, saga)).toEqual(SUCCESS);
  await wire.untilStatus(saga.gid, 'succeed');
  expect(wire.calls.map(({ path }) => path)).toEqual(['pay', 'pay']);
});

it('resetNextCronTime repeats a first check-back that has just failed', async () => {
  wire.script({ ask: answer(500) });
  const { origin } = wire.participant;
  const message = { gid: 'message', trans_type: 'msg', query_prepared: `${origin}/ask`, steps: [{ action: `${origin}/mail` }] };
  await wire.post('prepare', { ...message, retry_interval: 3_600, timeout_to_fail: 1 });
  await untilFailed(message.gid);
  expect(await wire.post('resetNextCronTime', { gid: message.gid })).toEqual(SUCCESS);
  await wire.untilStatus(message.gid, 'succeed');
  expect(wire.calls.map(({ path }) => path)).toEqual(['ask', 'ask', 'mail']);
});
