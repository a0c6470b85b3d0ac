/** Reconciliation of a coordinator with a real participant, whose rows are changed behind its back. */
import { v7 as uuidv7 } from 'uuid';
import { Invariant, type InvariantContext } from '../../libs/participant/src/index.js';
import { openSqlite } from '../../libs/participant/test/support/data-sources.js';
import { KEY, type RunningService, runService } from '../../libs/participant/test/support/running-service.js';
import { HoldSeat, PrintTicket } from '../../libs/participant/test/support/test-service.js';
import { coordinatorServer, describeOn, inMatrix } from '../support/databases.js';
import { until } from '../support/until.js';
import type { TestCoordinator } from './support/coordinators.js';
import { coordinatorSqlite, groundOn } from './support/databases.js';

class Books {
  @Invariant('no seat is sold twice')
  async soldTwice({ manager }: InvariantContext) {
    return manager.query<{ name: string; difference: number }[]>("SELECT name, 1 AS difference FROM seat WHERE name LIKE 'twice%'");
  }
}

interface RunBody {
  readonly id: string;
  readonly state: string;
  readonly findings: Readonly<Record<string, number>>;
  readonly participants: readonly { readonly name: string; readonly compared: number; readonly problem?: string }[];
  readonly repairs: readonly { readonly class: string; readonly state: string; readonly repaired: number; readonly failed: number }[];
}

describeOn([inMatrix(coordinatorSqlite), coordinatorServer], 'reconciliation', (dbms) => {
  const ground = groundOn(dbms);
  let service: RunningService;
  let assent: TestCoordinator;

  beforeAll(async () => {
    service = await runService(await openSqlite()(), {}, [HoldSeat, PrintTicket, Books]);
    assent = await ground().start({
      ASSENT_PARTICIPANTS: `theatre=${await service.app.getUrl()}`,
      ASSENT_PARTICIPANT_KEYS: `theatre=${KEY}`,
    });
  });
  afterAll(async () => {
    await assent.stop();
    await service.close();
  });

  /** Begins a transaction with one branch, and waits for its end. */
  async function order(pattern: 'tcc' | 'saga', ending: 'committed' | 'aborted' = 'committed'): Promise<string> {
    const gid = uuidv7();
    const seat = { id: 'seat', contract: pattern === 'tcc' ? 'theatre.seat' : 'theatre.print' };
    const last = { id: 'last', contract: seat.contract, after: ['seat'], payload: { on: { try: 'refuse', action: 'refuse' } } };
    const branches = ending === 'committed' ? [seat] : [seat, last];
    const { body } = await assent.post('/v1/transactions', { gid, pattern, branches, wait: 'final', timeoutMs: 60_000 });
    expect(body.status).toBe(ending);
    return gid;
  }

  const forget = (gid: string, condition: string) =>
    service.dataSource.query(`DELETE FROM branch_barrier WHERE gid = ? AND branch = 'seat' AND ${condition}`, [gid]);

  async function reconcile(): Promise<RunBody> {
    const to = new Date(Date.now() + 60_000).toISOString();
    const begun = await assent.post('/v1/reconciliations', { to });
    expect(begun.status).toBe(201);
    const id = String(begun.body.id);
    await until('it has finished', async () => (await runOf(id)).state === 'finished');
    return runOf(id);
  }

  const runOf = async (id: string) => (await assent.get(`/v1/reconciliations/${id}`)).body as unknown as RunBody;

  async function openFindings(): Promise<Record<string, string>> {
    const { items } = (await assent.get('/v1/findings?state=open')).body as unknown as { items: { gid: string; class: string }[] };
    return Object.fromEntries(items.map((finding) => [finding.gid, finding.class]));
  }

  async function repair(run: RunBody, kind: string) {
    const begun = await assent.post(`/v1/reconciliations/${run.id}/repair`, { class: kind, reason: 'a test planted it' });
    expect(begun.status).toBe(201);
    await until('it is repaired', async () => (await runOf(run.id)).repairs.every(({ state }) => state !== 'running'));
    return (await runOf(run.id)).repairs.find((one) => one.class === kind);
  }

  it('finds nothing while transactions run', async () => {
    let isOver = false;
    const traffic = Promise.all(
      Array.from({ length: 4 }, async (_, lane) => {
        while (!isOver) await order(lane % 2 === 0 ? 'tcc' : 'saga', lane < 2 ? 'committed' : 'aborted');
      }),
    );
    for (let runs = 0; runs < 3; runs += 1) {
      const { findings, participants } = await reconcile();
      expect([findings, participants[0]?.problem]).toEqual([{}, undefined]);
    }
    isOver = true;
    await traffic;
    expect((await reconcile()).participants[0]?.compared).toBeGreaterThan(0);
  });

  it('finds differences of every class at a paused participant, repairs what it can, and leaves the rest alone', async () => {
    const planted = {
      [await order('tcc')]: 'unconfirmed',
      [await order('tcc', 'aborted')]: 'unreleased',
      [await order('saga', 'aborted')]: 'not_undone',
      [await order('saga')]: 'missing',
      [await order('tcc')]: 'contradiction',
      [uuidv7()]: 'unknown',
    };
    const gidOf = (kind: string) => Object.entries(planted).find(([, one]) => one === kind)?.[0] ?? '';
    for (const kind of ['unconfirmed', 'unreleased', 'not_undone']) await forget(gidOf(kind), 'phase = 2');
    await forget(gidOf('missing'), '1 = 1');
    await forget(gidOf('contradiction'), 'phase = 2');
    for (const gid of [gidOf('contradiction'), gidOf('unknown')]) {
      const op = gid === gidOf('unknown') ? 'try' : 'cancel';
      expect((await service.call({ gid, branch: 'seat', op })).status).toBe(204);
    }

    expect((await assent.post('/v1/participants/theatre/pause', { reason: 'it was restored' })).status).toBe(200);
    const run = await reconcile();
    expect(await openFindings()).toEqual(planted);
    const untouched = await service.rows(gidOf('contradiction'));
    for (const kind of ['unconfirmed', 'unreleased', 'not_undone', 'missing']) {
      expect(await repair(run, kind)).toMatchObject({ state: 'finished', repaired: 1, failed: 0 });
    }
    expect(await service.effects(gidOf('missing'))).toEqual(['action', 'action']);
    expect(await service.rows(gidOf('contradiction'))).toEqual(untouched);
    expect((await assent.post('/v1/participants/theatre/resume', { reason: 'it is repaired' })).status).toBe(200);
    const refused = await assent.post(`/v1/reconciliations/${run.id}/repair`, { class: 'contradiction', reason: 'it must not' });
    expect(refused.status).toBe(422);

    expect((await reconcile()).findings).toEqual({ contradiction: 1, unknown: 1 });
    for (const kind of ['contradiction', 'unknown']) {
      const accepted = await assent.post('/v1/findings/accept', { participant: 'theatre', class: kind, reason: 'settled by hand' });
      expect(accepted.body).toEqual({ accepted: 1 });
    }
    await reconcile();
    expect(await openFindings()).toEqual({});
  });

  it('closes findings that are gone at the next run', async () => {
    const gid = await order('tcc');
    await forget(gid, 'phase = 2');
    await reconcile();
    expect(await openFindings()).toEqual({ [gid]: 'unconfirmed' });
    expect((await service.call({ gid, branch: 'seat', op: 'confirm' })).status).toBe(204);
    await reconcile();
    expect(await openFindings()).toEqual({});
  });

  it('reports violated invariants', async () => {
    const invariants = async () => ((await assent.get('/v1/invariants')).body.items as unknown as object[])[0];
    await reconcile();
    expect(await invariants()).toMatchObject({ participant: 'theatre', declared: ['no seat is sold twice'], holds: true });
    await service.dataSource.query("INSERT INTO seat (name) VALUES ('twice A1')");
    await reconcile();
    expect(await invariants()).toMatchObject({
      holds: false,
      violations: [{ invariant: 'no seat is sold twice', name: 'twice A1', difference: 1 }],
    });
  });

  it('refuses what it cannot compare or repair, and says why', async () => {
    const run = await reconcile();
    const codeOf = async (path: string, body: object) => (await assent.post(path, body)).body.code;
    expect(await codeOf('/v1/reconciliations', { participant: 'unknown' })).toBe('invalid_request');
    expect(await codeOf('/v1/reconciliations', { to: '2020-01-01T00:00:00Z' })).toBe('invalid_request');
    const missing = { class: 'missing', reason: 'a test' };
    expect(await codeOf(`/v1/reconciliations/${run.id}/repair`, missing)).toBe('nothing_to_repair');
    expect(await codeOf(`/v1/reconciliations/${uuidv7()}/repair`, missing)).toBe('reconciliation_not_found');
  });
});
