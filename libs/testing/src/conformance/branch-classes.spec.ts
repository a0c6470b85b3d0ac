/** The checks as tests of branch classes: one is right, the others have one fault each. */
import { sqliteOptions } from '@assent/database/sqlite';
import { ParticipantModule } from '@assent/participant';
import { FastifyAdapter, type NestFastifyApplication } from '@nestjs/platform-fastify';
import { Test } from '@nestjs/testing';
import { TypeOrmModule } from '@nestjs/typeorm';
import { captureWarnings } from '../../../../test/support/warnings.js';
import { KEY } from '../../test/handwritten-hotel.js';
import { Hotel, hotelBranches, hotelMigrations } from '../../test/hotel-branches.js';
import { BranchCaller } from '../branch-caller.js';
import { type ContractOptions, conformance } from '../index.js';
import { createSqliteDatabase, type TemporaryDatabase } from '../sqlite-database.js';

captureWarnings('"dry-run-confirm" was refused with FULL');

describe('a branch class', () => {
  let database: TemporaryDatabase;
  let app: NestFastifyApplication;
  let caller: BranchCaller;

  beforeAll(async () => {
    database = await createSqliteDatabase();
    const options = { ...sqliteOptions(database.url.slice('sqlite:'.length)), migrations: hotelMigrations, migrationsRun: true };
    const module = await Test.createTestingModule({
      imports: [
        TypeOrmModule.forRoot({ ...options, retryAttempts: 0 }),
        ParticipantModule.forRoot({ name: 'hotel', isolationLevel: 'READ COMMITTED', keys: KEY }),
      ],
      providers: [Hotel, ...hotelBranches],
    }).compile();
    app = module.createNestApplication<NestFastifyApplication>(new FastifyAdapter(), { logger: false });
    await app.listen(0, '127.0.0.1');
    caller = new BranchCaller(await app.getUrl(), KEY);
  });
  afterAll(async () => {
    await app.close();
    await database.drop();
  });

  const rooms: Omit<ContractOptions, 'contract'> = {
    caller: () => caller,
    payload: { rooms: 1 },
    refused: { rooms: 5_000 },
    observe: () => app.get(Hotel).rooms(),
  };

  describe('that is right', () => conformance({ ...rooms, contract: 'hotel.room' }));

  /** The messages of the failed tests that `conformance` declares. */
  async function failuresOf(contract: string): Promise<string[]> {
    const tests: (() => Promise<void>)[] = [];
    conformance({ ...rooms, contract, it: (_title, test) => tests.push(test) });
    const failures: string[] = [];
    for (const test of tests) await test().catch((error: Error) => failures.push(error.message));
    return failures;
  }

  it.each([
    ['writes outside the given manager', 'hotel.outside-manager', /handler of "try" broke a rule \(handler_invalid\).*branch\.manager/],
    ['opens a transaction of its own', 'hotel.own-transaction', /handler of "try" broke a rule \(handler_invalid\)/],
    ['keeps its state in memory', 'hotel.state-in-memory', /"try" has an effect outside its local transaction/],
    ['refuses by a plain Error', 'hotel.plain-error', /"try" with the payload to refuse answered 500.*throw BusinessRejection/],
    ['refuses to cancel', 'hotel.cancel-refuses', /"cancel" was refused with NOT_BOOKED/],
    ['cancels only half of its work', 'hotel.cancel-forgets', /"cancel" does not undo exactly what "try" did/],
    ['refuses to confirm', 'hotel.confirm-checks-again', /"confirm" was refused with FULL/],
  ])('fails if it %s', async (_fault, contract, text) => {
    expect(await failuresOf(contract)).toContainEqual(expect.stringMatching(text));
  });

  it('fails with a clear message if the test runner has no global "it"', () => {
    const { it } = globalThis;
    Reflect.deleteProperty(globalThis, 'it');
    try {
      expect(() => conformance({ ...rooms, contract: 'hotel.room' })).toThrow(/found no global "it". Pass it/);
    } finally {
      globalThis.it = it;
    }
  });
});
