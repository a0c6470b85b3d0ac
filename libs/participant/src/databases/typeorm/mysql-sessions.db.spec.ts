import type { DataSource } from 'typeorm';
import { describeOn, mariadb, mysqlServer } from '../../../../../test/support/databases.js';
import { openDataSource, openOn } from '../../../test/support/data-sources.js';
import { likeHandler } from '../../../test/support/like-handler.js';
import { LocalTransactions, OutsideTransactionError } from '../../index.js';
import { prepareSessions } from './mysql-sessions.js';

describeOn([mariadb, mysqlServer], 'sessions of local transactions', (server) => {
  let dataSource: DataSource;
  let transactions: LocalTransactions;
  let close: () => Promise<void>;

  beforeAll(async () => {
    ({ dataSource, close } = await openDataSource(openOn(server), { poolSize: 1 }));
    transactions = LocalTransactions.of(dataSource);
  });
  afterAll(() => close());

  it('are reset after use, on the same connection unless the work changed it', async () => {
    await dataSource.query("CREATE PROCEDURE change_zone() SET time_zone = '+05:00'");
    await dataSource.query("CREATE PROCEDURE take_seat() INSERT INTO seat (name) VALUES ('middle')");
    const sessionAfter = async (sql: string) => {
      await transactions.run((manager) => manager.query(sql));
      const read = 'SELECT CONNECTION_ID() AS id, @@time_zone AS zone';
      return (await transactions.run((manager) => manager.query<{ id: unknown; zone: string }[]>(read)))[0];
    };
    let before = await sessionAfter('SELECT 1');
    expect(await sessionAfter('CALL take_seat()')).toEqual(before);
    for (const change of ["SET time_zone = '+05:00'", 'CALL change_zone()', 'CREATE TEMPORARY TABLE seat (name INT)']) {
      const after = await sessionAfter(change);
      expect(after).toEqual({ id: expect.anything() as unknown, zone: before?.zone });
      expect(after?.id).not.toBe(before?.id);
      before = after;
    }
  });

  it('reject plain reads that write through a function, because a rollback would not undo it', async () => {
    await dataSource.query(`CREATE FUNCTION seat_for(guest VARCHAR(80)) RETURNS INT MODIFIES SQL DATA
      BEGIN INSERT INTO seat (name) VALUES (guest); RETURN 1; END`);
    const beside = transactions.run(() => dataSource.query("SELECT seat_for('ada')"));
    await expect(beside).rejects.toThrow(OutsideTransactionError);
    expect(await dataSource.query("SELECT name FROM seat WHERE name = 'ada'")).toEqual([]);
  });
});

describeOn([mariadb, mysqlServer], 'a session that has run several statements at once', (server) => {
  let dataSource: DataSource;
  let close: () => Promise<void>;
  const run = (sql: string) => LocalTransactions.of(dataSource).run((manager) => manager.query<unknown[]>(sql));

  beforeAll(async () => {
    ({ dataSource, close } = await openDataSource(openOn(server), { poolSize: 1, multipleStatements: true }));
    await dataSource.query("CREATE PROCEDURE give_up() BEGIN SET foreign_key_checks = 0; SIGNAL SQLSTATE '45000'; END");
    await dataSource.query("CREATE PROCEDURE back_out() BEGIN ROLLBACK; SET foreign_key_checks = 0; SIGNAL SQLSTATE '45000'; END");
    await dataSource.query("CREATE PROCEDURE sell() SIGNAL SQLSTATE '45000' SET MESSAGE_TEXT = 'sold out'");
  });
  afterAll(() => close());

  it.each([
    ['CALL give_up()', 'rejected'],
    ['CALL back_out()', 'rejected'],
    ['SET foreign_key_checks = 0; SELECT missing', 'rejected'],
    ['SET foreign_key_checks = 0; DO 1', 'fulfilled'],
  ])('does not pass on the setting of %s', async (sql, status) => {
    const [end] = await Promise.allSettled([run(sql)]);
    expect(end.status).toBe(status);
    expect(await run('SELECT 1 FROM DUAL WHERE @@foreign_key_checks')).toHaveLength(1);
  });

  const itOnMysql = server.type === 'mysql' ? it : it.skip;
  itOnMysql('is reused after a procedure has rejected', async () => {
    const before = await run('SELECT CONNECTION_ID()');
    await expect(run('CALL sell()')).rejects.toThrow('sold out');
    expect(await run('SELECT CONNECTION_ID()')).toEqual(before);
  });

  it('is reused if nothing has changed, and after the failure of an ordinary statement', async () => {
    const before = await run('SELECT CONNECTION_ID()');
    await run('DO 1; SELECT 1');
    await run("SELECT 'none' AS stateChanges UNION SELECT NULL");
    await expect(run('SELECT missing')).rejects.toThrow('missing');
    expect(await run('SELECT CONNECTION_ID()')).toEqual(before);
  });
});

describeOn([mariadb, mysqlServer], 'sessions of a service whose data source has another character set', (server) => {
  it.each(['latin1', 'cp1251'])('keep every letter with %s', async (charset) => {
    const { dataSource, close } = await openDataSource(openOn(server), { charset });
    const transactions = LocalTransactions.of(dataSource);
    const names = ['Łódź', 'Għaxaq', '北京', 'Zürich', 'tea 🍵'];
    await transactions.run(async (manager) => {
      for (const name of names) await manager.query('INSERT INTO seat (name) VALUES (?)', [name]);
    });
    const read = 'SELECT name FROM seat';
    const within = await transactions.run((manager) => manager.query<{ name: string }[]>(read));
    const outside = await dataSource.query<{ name: string }[]>(read);
    for (const rows of [within, outside]) expect(rows.map(({ name }) => name).sort()).toEqual([...names].sort());
    await close();
  });
});

describeOn([mariadb, mysqlServer], 'local transactions that read before they update the same row', (server) => {
  it('wait for each other, and none is repeated', async () => {
    const { dataSource, close } = await openDataSource(openOn(server), { poolSize: 20 });
    const transactions = LocalTransactions.of(dataSource);
    await dataSource.query("INSERT INTO effect VALUES ('tea', 'stock', '60')");
    let runs = 0;
    const sell = () =>
      likeHandler(transactions, async (manager) => {
        runs += 1;
        await manager.query('SELECT * FROM effect');
        await manager.query('UPDATE effect SET op = op - 1');
      });
    for (let round = 0; round < 3; round += 1) await Promise.all(Array.from({ length: 20 }, sell));
    expect([runs, await dataSource.query('SELECT op FROM effect')]).toEqual([60, [{ op: '0' }]]);
    await close();
  });
});

it('a data source that uses the package mysql is refused with the remedy', () => {
  const dataSource = { driver: { pool: {} } } as unknown as DataSource;
  expect(() => prepareSessions(dataSource, { lockWaitMs: 1_000 })).toThrow("Add connectorPackage: 'mysql2'");
});
