import { randomBytes } from 'node:crypto';
import mysql from 'mysql2/promise';
import { describeOn, mariadb, postgres } from '../../../../test/support/databases.js';
import { databasesOf, describeState, mysqlUrls, sqliteUrls } from './databases.js';

describe('the databases of the demo', () => {
  it('are files in one folder by default', () => {
    expect(sqliteUrls('.assent')).toEqual({
      coordinator: 'sqlite:.assent/coordinator.sqlite',
      order: 'sqlite:.assent/order.sqlite',
      inventory: 'sqlite:.assent/inventory.sqlite',
      payment: 'sqlite:.assent/payment.sqlite',
      shipping: 'sqlite:.assent/shipping.sqlite',
    });
  });

  it.each(['oracle://root@localhost/assent', 'assent', 'mysql:///assent'])('rejects the URL %s with a one-line message', async (url) => {
    await expect(mysqlUrls(url)).rejects.toThrow(/^ASSENT_DATABASE_URL must look like mysql:\/\//);
  });

  it('rejects an invalid prefix', async () => {
    await expect(mysqlUrls('mysql://root@localhost/a-b')).rejects.toThrow(/must be a database prefix of letters/);
  });

  it('reports an unreachable server in one line', async () => {
    await expect(mysqlUrls('mysql://root@127.0.0.1:1/assent')).rejects.toThrow(/^cannot connect to the database at 127\.0\.0\.1:1: /);
  });
});

describeOn(postgres, 'the databases of the demo', (server) => {
  it("are the coordinator's database on the server, and separate files for the shop", async () => {
    const { url, drop } = await server.createDatabase();
    expect(await databasesOf(url, '.assent')).toEqual({ ...sqliteUrls('.assent/postgresql'), coordinator: url });
    await drop();
  });

  it('are rejected in one line if the database is missing or the URL is wrong', async () => {
    const url = await server.start();
    const rejection = (words: string) => ({ name: 'DatabasesError', message: expect.stringContaining(words) as string });
    await expect(databasesOf(`${url}/missing`, '.assent')).rejects.toMatchObject(rejection('CREATE DATABASE "missing"'));
    await expect(databasesOf(`${url}/postgres?tls=1`, '.assent')).rejects.toMatchObject(rejection('"tls" is unknown'));
  });

  it('are described by their hosts, without the password', () => {
    expect(describeState('postgresql://assent:secret@db1:5432,db2:5432/shop', '.assent')).toContain('PostgreSQL at db1:5432,db2:5432 ');
  });
});

describeOn(mariadb, 'the databases of the demo', () => {
  const prefix = `demo_${randomBytes(4).toString('hex')}`;
  const all = [prefix, `${prefix}_order`, `${prefix}_inventory`, `${prefix}_payment`, `${prefix}_shipping`];
  let server: string;
  let admin: mysql.Connection;

  beforeAll(async () => {
    server = await mariadb.start();
    admin = await mysql.createConnection({ uri: server });
  });
  afterEach(async () => {
    for (const name of all) await admin.query(`DROP DATABASE IF EXISTS ${name}`);
    await admin.query(`DROP USER IF EXISTS ${prefix}@'%'`);
  });
  afterAll(() => admin.end());

  const existing = async () => {
    const [rows] = await admin.query<mysql.RowDataPacket[]>(
      'SELECT schema_name AS name FROM information_schema.schemata WHERE schema_name LIKE ?',
      [`${prefix}%`],
    );
    return rows.map((row) => row.name as string).sort();
  };
  const accountWithoutRights = async () => {
    await admin.query(`CREATE USER ${prefix}@'%' IDENTIFIED BY 'secret'`);
    const url = new URL(`${server}/${prefix}`);
    url.username = prefix;
    url.password = 'secret';
    return url.href;
  };

  it('are created with the prefix, and reused', async () => {
    const urls = await mysqlUrls(`${server}/${prefix}`);
    expect(urls.payment).toBe(`${server}/${prefix}_payment`);
    expect(await existing()).toEqual([...all].sort());
    expect(await mysqlUrls(`${server}/${prefix}`)).toEqual(urls);
  });

  it('are listed in one line if the account may not create them', async () => {
    const message = await mysqlUrls(await accountWithoutRights()).catch((error: Error) => error.message);
    for (const name of all) expect(message).toContain(`CREATE DATABASE ${name} `);
    expect(message).not.toContain('\n');
  });

  it('are used if an administrator has created them', async () => {
    const url = await accountWithoutRights();
    for (const name of all) {
      await admin.query(`CREATE DATABASE ${name}`);
      await admin.query(`GRANT ALL PRIVILEGES ON ${name}.* TO ${prefix}@'%'`);
    }
    expect((await mysqlUrls(url)).coordinator).toContain(`/${prefix}`);
  });
});
