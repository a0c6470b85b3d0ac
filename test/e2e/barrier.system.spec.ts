/** What the barrier of a participant does for a coordinator: about calls that the network has held back, and transactions that take long. */
import { v7 as uuidv7 } from 'uuid';
import { BusinessRejection } from '../../libs/participant/src/index.js';
import { openSqlite } from '../../libs/participant/test/support/data-sources.js';
import { KEY, type RunningService, runService } from '../../libs/participant/test/support/running-service.js';
import { coordinatorServer, describeOn, inMatrix } from '../support/databases.js';
import { until } from '../support/until.js';
import type { TestCoordinator } from './support/coordinators.js';
import { coordinatorSqlite, groundOn } from './support/databases.js';
import { type HeldCall, SlowNetwork } from './support/slow-network.js';

describeOn([coordinatorSqlite, inMatrix(coordinatorServer)], 'the barrier of a participant', (dbms) => {
  const ground = groundOn(dbms);
  let service: RunningService;
  let network: SlowNetwork;
  let assent: TestCoordinator;

  beforeAll(async () => {
    // Every transaction takes longer than the retention that is left.
    const retentionMs = 1_000;
    service = await runService(await openSqlite()(), { retentionMs, now: () => Date.now() + retentionMs });
    network = await SlowNetwork.start(await service.app.getUrl(), 'confirm');
    assent = await ground().start({
      ASSENT_PARTICIPANTS: `theatre=${network.url}`,
      ASSENT_PARTICIPANT_KEYS: `theatre=${KEY}`,
    });
    const brief = { name: 'brief', reason: 'tests', endAttempts: 1, endTimeoutMs: 200 };
    expect((await assent.post('/v1/policies', brief)).status).toBe(201);
  });
  afterAll(async () => {
    await assent.stop();
    await network.stop();
    await service.close();
  });

  it('refuses a call that arrives after its op was resolved by hand', async () => {
    const gid = uuidv7();
    const branches = [{ id: 'seat', contract: 'theatre.seat', payload: { seat: 'A1' } }];
    await assent.post('/v1/transactions', { gid, pattern: 'tcc', policy: 'brief', branches });
    const isParked = async () => ((await assent.get('/v1/transactions?attention=parked')).body.items as unknown as object[]).length === 1;
    await until('the confirm is parked', isParked);
    expect(network.held).toHaveLength(1);
    const resolved = await assent.post(`/v1/transactions/${gid}/actions/resolve`, {
      reason: 'the box office has sold it',
      branch: 'seat',
      op: 'confirm',
      outcome: 'succeeded',
    });
    expect(resolved).toMatchObject({ status: 200, body: { outcome: 'done', transaction: { status: 'committed' } } });
    const late = await network.forward(network.held[0] as HeldCall);
    expect([late.status, JSON.parse(late.body)]).toEqual([409, expect.objectContaining({ code: 'sealed' })]);
    expect(await service.effects(gid)).toEqual(['try']);
  });

  it('keeps the rows of a saga that exceeds the retention, so that its steps can be compensated', async () => {
    const gid = uuidv7();
    const branches = [
      { id: 'ticket', contract: 'theatre.print' },
      { id: 'curtain', contract: 'theatre.print', after: ['ticket'], payload: { on: { action: 'pending' } } },
    ];
    await assent.post('/v1/transactions', { gid, pattern: 'saga', branches });
    await until('the second step is pending', async () => (await service.rows(gid)).includes('1 action pending'), { withinMs: 30_000 });
    await service.barrier.purge();
    await service.barrier.reject(gid, 'curtain', new BusinessRejection('TORN', 'the curtain is torn'));
    await until('it is aborted', async () => (await assent.get(`/v1/transactions/${gid}`)).body.status === 'aborted', { withinMs: 30_000 });
    expect(await service.effects(gid)).toEqual(['action', 'action', 'compensate']);
  });
});
