import mysql from 'mysql2/promise';
import { describeOn, mariadb, mysqlServer } from './databases.js';

describeOn([mariadb, mysqlServer], 'a private server', (server) => {
  it('provides a separate database for each suite', async () => {
    const database = await server.createDatabase();
    const connection = await mysql.createConnection({ uri: database.url });
    const [rows] = await connection.query<mysql.RowDataPacket[]>('SELECT DATABASE() AS name, VERSION() AS version');
    await connection.end();
    await database.drop();
    expect(rows).toMatchObject([{ name: database.name }]);
    expect(/mariadb/i.test(rows[0]?.version as string)).toBe(server.type === 'mariadb');
  });
});
