/** The databases of whole coordinators: SQLite and MariaDB, or PostgreSQL in `npm run test:postgres`. */
import { join } from 'node:path';
import { coordinatorServer, type Dbms, sqlite } from '../../support/databases.js';
import { runsOnPostgres, startCoordinator, type TestCoordinator, type TestFolder, testFolder } from './coordinators.js';

/** A folder and a database of one suite's own. */
export class Ground {
  private constructor(
    readonly folder: TestFolder,
    readonly url: string,
    private readonly drop: () => Promise<void>,
  ) {}

  /** What a coordinator must be told to use this database. */
  get environment(): Readonly<Record<string, string>> {
    return { ASSENT_DATABASE_URL: this.url };
  }

  static async onSqlite(): Promise<Ground> {
    const folder = testFolder();
    return new Ground(folder, `sqlite:${join(folder.path, 'coordinator.sqlite')}`, async () => undefined);
  }

  static async onServer(server = coordinatorServer): Promise<Ground> {
    const { url, drop } = await server.createDatabase();
    return new Ground(testFolder(), url, drop);
  }

  start(environment: Readonly<Record<string, string>> = {}): Promise<TestCoordinator> {
    return startCoordinator(this.folder, { ...this.environment, ...environment });
  }

  async clear(): Promise<void> {
    await this.drop();
    this.folder.remove();
  }
}

/** The counterpart of `coordinatorServer`: SQLite, or nothing in `npm run test:postgres`. */
export const coordinatorSqlite = runsOnPostgres ? [] : [sqlite];

const grounds: Ground[] = [];

// Jest runs the hooks of one block in the order of their declaration, so a hook in `groundOn` would run before those of the suite.
afterAll(async () => {
  for (const ground of grounds) await ground.clear();
});

/** Opens a ground before the tests of a suite. Whatever the suite starts on it, the suite must stop in hooks of its own. */
export function groundOn(dbms: Dbms): () => Ground {
  let ground: Ground;
  beforeAll(async () => {
    ground = await (dbms.type === 'sqlite' ? Ground.onSqlite() : Ground.onServer(dbms));
    grounds.push(ground);
  });
  return () => ground;
}
