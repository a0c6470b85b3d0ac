/** XA branches of a Nest application, called over HTTP. */
import { describeOn, mariadb, mysqlServer, postgres } from '../../../../../../test/support/databases.js';
import { openOn } from '../../../../test/support/data-sources.js';
import { newGid, type RunningService, runService } from '../../../../test/support/running-service.js';
import { Order, Stage } from '../../../../test/support/test-service.js';
import { type BranchContext, ParticipantModule, Prepare, XaBranch } from '../../../index.js';
import { MysqlXa } from './mysql-xa.js';

@XaBranch('theatre.box', { payload: Order })
class TakeBox {
  constructor(private readonly stage: Stage) {}

  @Prepare()
  take(order: Order, branch: BranchContext): Promise<unknown> {
    return this.stage.play(order, branch);
  }
}

describeOn(mysqlServer, 'a service with an XA branch', (server) => {
  let service: RunningService;
  let gid: string;

  beforeAll(async () => {
    service = await runService(await openOn(server)(), {}, [TakeBox]);
  });
  afterAll(() => service.close());
  beforeEach(() => {
    gid = newGid();
  });

  const call = (op: string, prepare?: string) =>
    service.call({ gid, contract: 'theatre.box', op, payload: { on: prepare === undefined ? {} : { prepare } } });

  it('prepares the writes of its method, and commits them', async () => {
    expect(await call('prepare', 'result')).toMatchObject({ status: 200, body: { ticket: `ticket of ${gid}` } });
    expect(await service.effects(gid)).toEqual([]);
    expect((await call('commit')).status).toBe(204);
    expect(await service.effects(gid)).toEqual(['prepare']);
  });

  it.each(['pending', 'commit itself', 'no json'])('refuses a method that returns "%s", and stores nothing', async (what) => {
    expect(await call('prepare', what)).toMatchObject({ status: 409, body: { code: expect.stringMatching(/_invalid$/) } });
    expect((await call('commit')).body).toMatchObject({ code: 'not_prepared' });
    expect(await service.effects(gid)).toEqual([]);
  });

  it('rolls back the writes of a failed method, and runs it again', async () => {
    expect((await call('prepare', 'fail')).status).toBe(500);
    expect([(await call('prepare')).status, (await call('rollback')).status]).toEqual([204, 204]);
    expect(await service.effects(gid)).toEqual([]);
  });

  it('starts although its check of XA loses a connection', async () => {
    const lost = Object.assign(new Error('Connection lost'), { code: 'PROTOCOL_CONNECTION_LOST' });
    const commit = jest.spyOn(MysqlXa.prototype, 'commit').mockRejectedValueOnce(lost);
    const started = await runService(await openOn(server)(), {}, [TakeBox]).finally(() => commit.mockRestore());
    const ask = (op: string) => started.call({ gid, contract: 'theatre.box', op, payload: { on: {} } });
    expect([(await ask('prepare')).status, (await ask('commit')).status]).toEqual([204, 204]);
    await started.close();
  });

  it('answers calls until its HTTP server closes', async () => {
    const stopping = await runService(await openOn(server)(), {}, [TakeBox]);
    await stopping.app.get(ParticipantModule).onModuleDestroy();
    const ask = (op: string) => stopping.call({ gid, contract: 'theatre.box', op, payload: { on: {} } });
    expect([(await ask('prepare')).status, (await ask('commit')).status]).toEqual([204, 204]);
    await stopping.close();
  });

  it("needs none of the application's connections with ownConnections", async () => {
    const separate = await runService(await openOn(server)({ poolSize: 1 }), { ownConnections: 1 }, [TakeBox]);
    const held = separate.dataSource.createQueryRunner();
    await held.connect();
    for (const op of ['prepare', 'commit']) await separate.call({ gid, contract: 'theatre.box', op });
    await held.release();
    const effects = await separate.effects(gid);
    await separate.close();
    expect(effects).toEqual(['prepare']);
  });

  it.each(['theatre.bocks', 'theatre.box'])('rolls back an unknown contract after the prepare of %s', async (contract) => {
    await service.call({ gid, contract, op: 'prepare' });
    const rollback = await service.call({ gid, contract: 'theatre.bocks', op: 'rollback' });
    expect(rollback.status).toBe(204);
    expect(await call('prepare')).toMatchObject({ status: 409, body: { code: 'rolled_back' } });
    expect(await service.effects(gid)).toEqual([]);
  });

  it('refuses ops of other patterns', async () => {
    expect(await call('try')).toMatchObject({ status: 404, body: { code: 'op_unknown' } });
  });
});

describeOn([mariadb, mysqlServer], 'the boot of a service with an XA branch', (server) => {
  const itOnMariadb = server.type === 'mariadb' ? it : it.skip;
  itOnMariadb('is refused, with the reason', async () => {
    await expect(runService(await openOn(server)(), {}, [TakeBox])).rejects.toThrow(
      /^@XaBranch requires MySQL 8.0.30 or later, not MariaDB .*: after a crash its binary log and its tables can disagree/,
    );
  });
});

describeOn(postgres, 'the boot of a service with an XA branch', (server) => {
  it('is refused, and names what to use instead', async () => {
    await expect(runService(await openOn(server)(), {}, [TakeBox])).rejects.toThrow(
      /^@XaBranch requires MySQL 8.0.30 or later, not PostgreSQL. Use @TccBranch or @SagaStep there.$/,
    );
  });
});
