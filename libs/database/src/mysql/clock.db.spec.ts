import mysql, { type RowDataPacket } from 'mysql2/promise';
import { describeOn, mariadb, mysqlServer } from '../../../../test/support/databases.js';
import { SERVER_NOW_MS } from './server.js';

/** The last second of summer time in Berlin. */
const LAST_SECOND = 1_792_889_999;

describeOn([mariadb, mysqlServer], 'the clock of a server', (server) => {
  it('is right in the hour that local time has twice', async () => {
    const connection = await mysql.createConnection({ uri: await server.start() });
    const rows = {
      time_zone: "(9999, 'N')",
      time_zone_name: "('Test/Berlin', 9999)",
      time_zone_transition_type: "(9999, 0, 3600, 0, 'CET'), (9999, 1, 7200, 1, 'CEST')",
      time_zone_transition: `(9999, 1774746000, 1), (9999, ${LAST_SECOND + 1}, 0)`,
    };
    for (const [table, values] of Object.entries(rows)) await connection.query(`REPLACE INTO mysql.${table} VALUES ${values}`);
    await connection.query(`SET time_zone = 'Test/Berlin', timestamp = ${LAST_SECOND}`);
    const [read] = await connection.query<RowDataPacket[]>(`SELECT HOUR(NOW()) AS hour, ${SERVER_NOW_MS} AS nowMs`);
    expect(read).toEqual([{ hour: 2, nowMs: LAST_SECOND * 1_000 }]);
    await connection.end();
  });
});
