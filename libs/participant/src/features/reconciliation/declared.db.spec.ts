import { Injectable, Logger, Scope } from '@nestjs/common';
import { allServers, describeOn, inMatrix, sqlites } from '../../../../../test/support/databases.js';
import { openOn, openSqlite } from '../../../test/support/data-sources.js';
import { buildService, newGid, type RunningService, runService } from '../../../test/support/running-service.js';
import { HoldSeat } from '../../../test/support/test-service.js';
import { Invariant, type InvariantContext, SharedTotal, type TotalContext } from '../../index.js';

/** The rules of the theatre. Tests add to its table `booking`. */
@Injectable()
class Books {
  @Invariant('no seat is sold twice')
  soldTwice({ manager }: InvariantContext) {
    return manager.query('SELECT seat AS name, SUM(sold) - 1 AS difference FROM booking GROUP BY seat HAVING SUM(sold) > 1 ORDER BY seat');
  }

  @Invariant('reads undo what they write')
  async writes({ manager }: InvariantContext) {
    await manager.query("INSERT INTO booking (gid, begun_at, seat, sold) VALUES ('written', 0, 'written', 1)");
    return [];
  }

  @SharedTotal('seats-sold')
  seatsSold({ manager, counted }: TotalContext) {
    return manager.query(`SELECT seat AS name, SUM(sold) AS total FROM booking WHERE ${counted} GROUP BY seat ORDER BY seat`);
  }

  @SharedTotal('all-seats')
  allSeats({ manager, counted }: TotalContext) {
    return manager.query(`SELECT 'all' AS name, SUM(sold) AS total FROM booking WHERE ${counted}`);
  }
}

describeOn([sqlites, inMatrix(allServers)], 'what a participant declares', (dbms) => {
  const open = openOn(dbms);
  let service: RunningService;

  beforeAll(async () => {
    service = await runService(await open(), {}, [HoldSeat, Books]);
    await service.dataSource.query('CREATE TABLE booking (gid VARCHAR(64), begun_at BIGINT, seat VARCHAR(64), sold BIGINT)');
  });
  afterAll(() => service.close());
  afterEach(() => service.dataSource.query('DELETE FROM booking'));

  const reconcile = (op: string, payload: object) =>
    service.call({ gid: newGid(), contract: 'theatre.reconcile', op, payload, headers: { 'assent-timeout-ms': '60000' } });
  const book = (gid: string, begunAtMs: number, seat: string, sold: number) =>
    service.dataSource.query('INSERT INTO booking VALUES (?, ?, ?, ?)', [gid, begunAtMs, seat, sold]);

  it('reports violations by name, and all declared names', async () => {
    for (const seat of ['A1', 'A1', 'A2', 'A3', 'A3', 'A3']) await book(newGid(), 1, seat, 1);
    const { status, body } = await reconcile('invariants', {});
    expect(status).toBe(200);
    expect(body).toEqual({
      violations: [
        { invariant: 'no seat is sold twice', name: 'A1', difference: 1 },
        { invariant: 'no seat is sold twice', name: 'A3', difference: 2 },
      ],
      declared: ['no seat is sold twice', 'reads undo what they write'],
      sharedTotals: ['seats-sold', 'all-seats'],
    });
    expect(await service.dataSource.query("SELECT * FROM booking WHERE gid = 'written'")).toEqual([]);
  });

  it('limits the violations of each invariant', async () => {
    const values = Array.from({ length: 200 }, (_, n) => `('g', 1, 'S${n}', 2)`).join(', ');
    await service.dataSource.query(`INSERT INTO booking VALUES ${values}`);
    expect((await reconcile('invariants', {})).body.violations).toHaveLength(50);
  });

  it('totals the compared transactions, without those that are unfinished', async () => {
    await book('early', 9, 'A1', 1);
    await book('sold', 10, 'A1', 3);
    await book('returned', 12, 'A2', 2);
    await book('returned', 12, 'A2', -2);
    await book('open', 15, 'A1', 5);
    await book('late', 20, 'A1', 7);
    const range = { fromMs: 10, toMs: 20 };
    const totals = (total: string, unfinished: string[]) => reconcile('totals', { total, ...range, unfinished });
    expect((await totals('seats-sold', [])).body).toEqual({ totals: [{ name: 'A1', total: 8 }] });
    expect((await totals('seats-sold', ['open', 'unknown'])).body).toEqual({ totals: [{ name: 'A1', total: 3 }] });
    expect((await totals('all-seats', ['sold', 'returned', 'open'])).body).toEqual({ totals: [] });
  });

  it('asks for a shorter range if there are too many totals', async () => {
    const values = Array.from({ length: 501 }, (_, n) => `('g', 1, 'S${n}', 1)`).join(', ');
    await service.dataSource.query(`INSERT INTO booking VALUES ${values}`);
    expect((await reconcile('totals', { total: 'seats-sold', fromMs: 0, toMs: 2, unfinished: [] })).body).toEqual({ totals: null });
  });

  it('names a broken declaration in the log, and answers that the result is unknown', async () => {
    const log = jest.spyOn(Logger.prototype, 'error').mockImplementation();
    await book('g', 1, '', 2);
    expect(await reconcile('invariants', {})).toMatchObject({ status: 500, body: { code: 'internal' } });
    const [line] = log.mock.calls[0] as [{ readonly message: string }];
    log.mockRestore();
    expect(line.message).toContain('The invariant "no seat is sold twice" failed: each row needs a "name"');
  });
});

class Twice extends Books {
  @Invariant('no seat is sold twice')
  again(): Promise<never[]> {
    return Promise.resolve([]);
  }
}

@Injectable()
class Unnamed {
  @SharedTotal('')
  total(): Promise<never[]> {
    return Promise.resolve([]);
  }
}

@Injectable({ scope: Scope.REQUEST })
class OfRequest {
  @Invariant('never read')
  read(): Promise<never[]> {
    return Promise.resolve([]);
  }
}

describe('the start of a participant is refused', () => {
  it.each([
    ['two declarations of one name', Twice, 'Twice.soldTwice and Twice.again both declare the invariant "no seat is sold twice"'],
    ['a declaration without a name', Unnamed, 'Unnamed.total declares the shared total "", but the name must be one line of 1 to 100'],
    ['a declaration in a request scope', OfRequest, 'OfRequest declares an invariant or a shared total and cannot be request-scoped'],
  ])('for %s', async (_what, provider, message) => {
    const database = await openSqlite()();
    const app = await buildService(database, {}, [provider]);
    await expect(app.init()).rejects.toThrow(message);
    await app.close();
    await database.drop();
  });
});
