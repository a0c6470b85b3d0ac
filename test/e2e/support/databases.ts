/** The same tests through whole coordinators on SQLite and on MariaDB, or on PostgreSQL in `npm run test:postgres`. */
import { join } from 'node:path';
import { coordinatorServer, describeInMatrix, describeInMatrixWith, describeOnCoordinatorServer } from '../../support/databases.js';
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

  static async onServer(): Promise<Ground> {
    const { url, drop } = await coordinatorServer.createDatabase();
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

type Tests = (ground: () => Ground) => void;

/**
 * Runs the tests on SQLite, and in the full matrix also on the server. Whatever `tests` opens it must close in hooks of its own; the ground
 * is there before and after them.
 */
export function describeOnEveryDatabase(subject: string, tests: Tests): void {
  if (!runsOnPostgres) describe('On SQLite', () => suiteOn(Ground.onSqlite, subject, tests));
  describeInMatrixWith(coordinatorServer)(`On ${coordinatorServer.title}`, () => suiteOn(Ground.onServer, subject, tests));
}

/** The reverse, for features with much SQL of their own: runs the tests on the server, and in the full matrix also on SQLite. */
export function describeOnServerFirst(subject: string, tests: Tests): void {
  if (!runsOnPostgres) describeInMatrix('On SQLite', () => suiteOn(Ground.onSqlite, subject, tests));
  describeOnCoordinatorServer(`On ${coordinatorServer.title}`, () => suiteOn(Ground.onServer, subject, tests));
}

function suiteOn(open: () => Promise<Ground>, subject: string, tests: Tests): void {
  let ground: Ground;
  beforeAll(async () => {
    ground = await open();
  });
  afterAll(() => ground.clear());
  describe(subject, () => tests(() => ground));
}
