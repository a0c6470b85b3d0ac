import fs from 'node:fs';
import { dirname } from 'node:path';
import { createSqliteDatabase, type TemporaryDatabase } from './sqlite-database.js';

describe('a temporary SQLite database', () => {
  let database: TemporaryDatabase;
  beforeEach(async () => {
    database = await createSqliteDatabase();
  });
  afterEach(() => {
    jest.restoreAllMocks();
    return database.drop();
  });

  function failDeletionWith(code: string): void {
    jest.spyOn(fs, 'rmSync').mockImplementation(() => {
      throw Object.assign(new Error(code), { code });
    });
  }

  it('is dropped with its folder', async () => {
    await database.drop();
    expect(fs.existsSync(dirname(database.url.replace('sqlite:', '')))).toBe(false);
  });

  it.each(['EBUSY', 'EPERM'])('is left behind if Windows refuses to delete an open file with %s', async (code) => {
    failDeletionWith(code);
    await expect(database.drop()).resolves.toBeUndefined();
  });

  it('reports any other failure of its deletion', async () => {
    failDeletionWith('EIO');
    await expect(database.drop()).rejects.toThrow('EIO');
  });
});
