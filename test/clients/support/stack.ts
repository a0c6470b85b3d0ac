/** One database client on one server, as the suites of this folder use it. */
import { type DatabaseUnderTest, databaseConformance } from 'assent/testing';
import { type Choice, describeOn, inMatrix, type TestDatabase, type TestServer } from '../../support/databases.js';

export interface Stack<Tx = unknown, Client = unknown> {
  readonly name: string;
  readonly server: TestServer;
  open(url: string): DatabaseUnderTest<Tx, Client> | Promise<DatabaseUnderTest<Tx, Client>>;
  execute(through: NoInfer<Tx | Client>, sql: string): PromiseLike<unknown>;
}

/** Far fewer than the handlers that the suites run at once. */
export const POOL_SIZE = 5;

/** Checks the types of a stack's members against each other. */
export function stack<Tx, Client>(members: Stack<Tx, Client>): Stack {
  return members as Stack;
}

/** Together these have both servers, an ORM, a query builder and a plain driver. */
const USUAL = ['Prisma on PostgreSQL', 'Drizzle on MariaDB', 'pg on PostgreSQL'];

/** The server of a stack in a suite that repeats its tests for each client. Every run has the conformance tests of the others. */
export function usuallyOn({ name, server }: Pick<Stack, 'name' | 'server'>): Choice<TestServer> {
  return USUAL.includes(`${name} on ${server.title}`) ? server : inMatrix(server);
}

/** Runs a suite with a database of its own on each chosen server. */
export function describeWithDatabase(
  subject: string,
  servers: Choice<TestServer>,
  suite: (url: () => string, server: TestServer) => void,
): void {
  describeOn(servers, subject, (server) => {
    let database: TestDatabase;
    beforeAll(async () => {
      database = await server.createDatabase('assent_client');
    });
    afterAll(() => database.drop());
    suite(() => database.url, server);
  });
}

export function describeConformance({ name, server, open, execute }: Stack): void {
  describeWithDatabase(name, server, (url) => databaseConformance({ open: () => open(url()), execute }));
}
