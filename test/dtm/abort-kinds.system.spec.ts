/** The kinds of the aborts that clients of dtm request. */
import { Wire } from './support/wire.js';

let wire: Wire;
beforeAll(async () => {
  wire = await Wire.start();
});
afterAll(() => wire.stop());

async function kindOf(gid: string): Promise<unknown> {
  await wire.untilStatus(gid, 'failed');
  return (await wire.coordinator.get(`/v1/transactions/${gid}/timeline`)).body.abortKind;
}

describe.each(['tcc', 'xa'])('an abort of %s', (type) => {
  it.each([
    ['refused', 'rejection', 'abort', 'no money. FAILURE'],
    ['refused-at-length', 'rejection', 'abort', `${'x'.repeat(2_000)}. FAILURE`],
    ['failed', 'error', 'abort', 'dial tcp: connection refused'],
    ['unexplained', 'error', 'abort', undefined],
    ['stopped', 'operator', 'forceStop', undefined],
  ])('that is %s has the kind %s', async (name, kind, route, reason) => {
    const transaction = { gid: `${type}-${name}`, trans_type: type };
    await wire.post('prepare', transaction);
    await wire.post(route, { ...transaction, rollback_reason: reason });
    expect(await kindOf(transaction.gid)).toBe(kind);
  });
});

it('A workflow that reports its failure is a rejection', async () => {
  const workflow = { gid: 'workflow', trans_type: 'workflow' };
  const resumption = { query_prepared: `${wire.participant.origin}/resume`, custom_data: '{"name":"checkout","data":""}' };
  await wire.post('prepareWorkflow', { ...workflow, ...resumption, protocol: 'http' });
  await wire.post('submit', { ...workflow, req_extra: { status: 'failed', rollback_reason: 'sold out' } });
  expect(await kindOf(workflow.gid)).toBe('rejection');
});
