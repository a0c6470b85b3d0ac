/** Checks that the internals of the installed Prisma 7 still behave as their accessors assume. */
import { AsyncLocalStorage } from 'node:async_hooks';
import { PrismaClient } from '@generated/postgresql';
import { PrismaPg } from '@prisma/adapter-pg';
import { type BatchHooks, hookBatches, prismaClientOf } from '../../libs/participant/src/databases/pool/prisma-internals.js';
import { describeOn, postgres, type TestDatabase } from '../support/databases.js';

describeOn(postgres, 'the internals of Prisma', () => {
  const caller = new AsyncLocalStorage<number>();
  const callers = new WeakMap<object, number | undefined>();
  /** The caller of the first query of each batch. */
  let sent: unknown[];
  let database: TestDatabase;
  let prisma: PrismaClient;

  const hooks: BatchHooks = {
    issued: (request) => callers.set(request, caller.getStore()),
    partOfTransaction: () => caller.getStore(),
    // The ids of one handler share their tens.
    caller: () => Math.floor((caller.getStore() ?? 0) / 10),
    around(first, send) {
      sent.push(callers.get(first));
      return send();
    },
  };

  /** Issues one query for each caller, all in the same tick. */
  const readAs = (client: Pick<PrismaClient, 'stock'>, ids: readonly number[]) =>
    Promise.all(ids.map((id, at) => caller.run(id, async () => client.stock.findUnique({ where: { sku: `sku-${at}` } }))));

  beforeAll(async () => {
    database = await postgres.createDatabase();
    prisma = new PrismaClient({ adapter: new PrismaPg({ connectionString: database.url }) });
    await prisma.$executeRaw`CREATE TABLE stock (sku text PRIMARY KEY, available int, reserved int, sold int)`;
    // The suites of a worker share Prisma's classes, so these hooks go on a prototype that only this client has.
    const { dataloader } = Reflect.get(prisma, '_requestHandler') as { readonly dataloader: { options: object } };
    Object.setPrototypeOf(dataloader, Object.create(Object.getPrototypeOf(dataloader)));
    // If an earlier suite has hooked those classes, the statement above has marked these options as hooked.
    dataloader.options = { ...dataloader.options };
    await prisma.$transaction(async (tx) => hookBatches(tx, hooks));
  });
  beforeEach(() => {
    sent = [];
  });
  afterAll(async () => {
    await prisma.$disconnect();
    await database.drop();
  });

  it('lead from a handle to a client whose prototype has the methods that the library wraps', async () => {
    const prototype = await prisma.$transaction(async (tx) => Reflect.getPrototypeOf(prismaClientOf(tx)!));
    expect(Object.getOwnPropertyNames(prototype)).toEqual(expect.arrayContaining(['$transaction', '$disconnect']));
  });

  it('tell who has issued a single query, and the first query of a batch', async () => {
    await readAs(prisma, [1]);
    await readAs(prisma, [2, 3]);
    expect(sent).toEqual([1, 2]);
  });

  it('keep the lookups of different handlers in separate batches', async () => {
    await readAs(prisma, [10, 11, 20, 21]);
    expect(sent).toEqual([10, 20]);
  });

  it('keep the parts of an interactive transaction in separate batches', async () => {
    await prisma.$transaction((tx) => readAs(tx, [1, 1, 2, 2]));
    expect(sent).toEqual([1, 2]);
  });

  it.each([undefined, {}])('are absent from the handle %j', (tx) => {
    expect(prismaClientOf(tx)).toBeUndefined();
    expect(hookBatches(tx, hooks)).toBe(false);
  });
});
