/** Runs generated handlers in a standalone participant. The suite of Prisma 8 and MikroORM 7 uses this file without Jest. */
import { BranchCaller } from '../../../../testing/src/branch-caller.js';
import type { DatabaseUnderTest, Execute } from '../../../../testing/src/database/tested-database.js';
import { createParticipant, type Database } from '../../../src/bindings/standalone/index.js';
import { checkGeneratedHandlers } from './check.js';
import { openHandlerServer } from './database.js';
import type { Flush, Handler, HandlerTarget } from './execution.js';

const KEY = `whsec_${Buffer.alloc(32, 6).toString('base64')}`;
const RESPONSES: Readonly<Record<number, 'succeeded' | 'rejected'>> = { 204: 'succeeded', 409: 'rejected' };

interface Client<Tx, Global> extends Pick<HandlerTarget<Tx>, 'nest' | 'suspendsOuter'> {
  readonly open: (url: string) => DatabaseUnderTest<Tx, Global> | Promise<DatabaseUnderTest<Tx, Global>>;
  readonly execute: Execute<NoInfer<Tx | Global>>;
  /** Starts a transaction of the application outside the client's own async context. */
  readonly apart?: ((start: () => Promise<unknown>) => Promise<unknown>) | undefined;
}

export async function checkHandlersOn<Tx, Global>(url: string, tested: Client<Tx, Global>, count?: number) {
  const { open, execute, apart = (start) => start(), ...more } = tested;
  const server = await openHandlerServer(url);
  const { database: plain, client, close } = await open(server.url);
  const [handlers, flushes] = [new Map<string, Handler<Tx>>(), new Map<Tx, Flush>()];
  const database: Database<Tx> = { ...plain, transaction: (work) => plain.transaction((tx) => work(tx).then(() => flushes.get(tx)?.())) };
  const participantWith = (workMs: number) => {
    const logger = { info() {}, warn() {}, error() {} };
    const participant = createParticipant({ name: 'shop', keys: KEY, database, logger, createTables: true, lockWaitMs: 200, workMs });
    participant.step('run', { action: async (_, { gid, tx }) => void flushes.set(tx, await handlers.get(gid)!(tx)), compensate: 'none' });
    return participant;
  };
  const participants = { long: participantWith(60_000), short: participantWith(200) };
  const call: HandlerTarget<Tx>['call'] = async (gid, handler, limit) => {
    handlers.set(gid, handler);
    const { url, ...request } = new BranchCaller('http://localhost', KEY).sign({ gid, branch: 'b', contract: 'shop.run', op: 'action' });
    return RESPONSES[(await participants[limit].fetch(new Request(url, { method: 'POST', ...request }))).status] ?? 'failed';
  };
  try {
    await participants.long.start();
    const transaction: HandlerTarget<Tx>['transaction'] = (work) => apart(() => participants.long.transaction(work));
    const outside = (sql: string) => execute(client, sql);
    await checkGeneratedHandlers<Tx>({ ...server.parts, ...more, hasFlush: true, call, transaction, inside: execute, outside }, count);
  } finally {
    await Promise.all([participants.long.stop(), participants.short.stop()]);
    await close();
    await server.close();
  }
}
