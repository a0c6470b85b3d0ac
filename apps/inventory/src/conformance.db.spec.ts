/** The contracts of the inventory follow the rules of a participant, on each database. */
import { BranchCaller, type ContractOptions, conformance, createSqliteDatabase } from 'assent/testing';
import { describeOn, inMatrix, mariadb, mysqlServer, sqlite } from '../../../test/support/databases.js';
import { inventoryWithHandlers } from '../test/ordinary-handlers.js';
import { inventoryKey, inventoryOf, type OpenDatabase, openOn } from '../test/running-inventory.js';
import { inventoryWith } from './inventory.module.js';

/** Tests each contract on one running inventory. */
function checkContracts(openDatabase: OpenDatabase, contracts: readonly string[], moduleWith = inventoryWith): void {
  const inventory = inventoryOf(openDatabase, moduleWith);
  beforeAll(() => inventory().stockUp('tea', 900));
  const tea: Omit<ContractOptions, 'contract'> = {
    caller: () => new BranchCaller(inventory().baseUrl, inventoryKey),
    payload: { lines: [{ sku: 'tea', quantity: 1 }] },
    refused: { lines: [{ sku: 'tea', quantity: 1_000 }] },
    observe: () => inventory().placesOf('tea'),
  };
  for (const contract of contracts) describe(contract, () => conformance({ ...tea, contract }));
}

describeOn([sqlite, inMatrix(mariadb, mysqlServer)], 'the inventory', (dbms) =>
  checkContracts(openOn(dbms), ['inventory.reserve', 'inventory.deduct']),
);
describe('the inventory with ordinary handlers', () =>
  checkContracts(createSqliteDatabase, ['inventory.reserve', 'inventory.deduct'], inventoryWithHandlers));
describeOn(mysqlServer, 'the XA branch of the inventory', (server) => checkContracts(server.reuseDatabase, ['inventory.sell']));
