import { databaseOptions } from '@assent/service';
import { openDataSource, participantMigrations, resumable } from 'assent/participant';
import { describeOn, inMatrix, mariadb, mysqlServer, sqlite } from '../../../../test/support/databases.js';
import { openOn, RunningInventory } from '../../test/running-inventory.js';
import { CreateStock1764000000001 } from './tables.migration.js';

describeOn([sqlite, mariadb, inMatrix(mysqlServer)], 'an inventory of the first version', (dbms) => {
  const openDatabase = openOn(dbms);

  it('keeps its stock and its movements, and gets an opening movement with the rest', async () => {
    const database = await openDatabase();
    const migrations = [...participantMigrations, ...resumable([CreateStock1764000000001])];
    const old = await openDataSource(databaseOptions(database.url, { entities: [], migrations }));
    await old.query("INSERT INTO stock (sku, available, reserved, sold) VALUES ('tea', 5, 1, 2), ('cup', 0, 0, 3)");
    const moved = ['try', 'confirm', 'cancel', 'action', 'compensate'].map((op, at) => `('${op}', 'b', '${op}', 'tea', ${10 ** at})`);
    await old.query(`INSERT INTO stock_movement (gid, branch, op, sku, quantity) VALUES ${moved.join(', ')}`);
    await old.destroy();

    const inventory = await RunningInventory.start(database.url);
    expect(await inventory.placesOf('tea')).toEqual({ available: 5, reserved: 1, sold: 2 });
    const reader = await openDataSource(databaseOptions(database.url, { entities: [], migrations: [] }));
    const changes = 'available, reserved, sold, inspection, written_off AS writtenOff, begun_at AS begunAtMs';
    const rest = { inspection: 0, writtenOff: 0, begunAtMs: 0 };
    expect(await reader.query(`SELECT gid, sku, ${changes} FROM stock_movement ORDER BY gid, sku`)).toEqual([
      { gid: 'action', sku: 'tea', available: -1_000, reserved: 0, sold: 1_000, ...rest },
      { gid: 'cancel', sku: 'tea', available: 100, reserved: -100, sold: 0, ...rest },
      { gid: 'compensate', sku: 'tea', available: 10_000, reserved: 0, sold: -10_000, ...rest },
      { gid: 'confirm', sku: 'tea', available: 0, reserved: -10, sold: 10, ...rest },
      { gid: 'opening', sku: 'cup', available: 0, reserved: 0, sold: 3, ...rest },
      { gid: 'opening', sku: 'tea', available: 5 - 9_099, reserved: 1 + 109, sold: 2 + 8_990, ...rest },
      { gid: 'try', sku: 'tea', available: -1, reserved: 1, sold: 0, ...rest },
    ]);
    await reader.destroy();
    await inventory.stop();
    await database.drop();
  });
});
