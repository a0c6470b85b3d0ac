/**
 * The initiator of `two-phase-messages.system.spec.ts`, as a process of its own: sends a message with each sale, and kills itself when one
 * sale has stopped in each window.
 */
import { sqliteOptions } from '@assent/database/sqlite';
import type { INestApplication } from '@nestjs/common';
import { Barrier, LocalTransactions } from '../../../libs/participant/src/index.js';
import { buildService } from '../../../libs/participant/test/support/running-service.js';
import { recordEffect } from '../../../libs/participant/test/support/test-service.js';

/** After the message was begun; inside the local transaction; after its COMMIT and before the submit. */
type Window = 'begun' | 'written' | 'committed';

/** The sale that meets its end in the window. */
const STOPS_AT = 3;

const { DATABASE = '', COORDINATOR = '' } = process.env;

async function post(path: string, body: object): Promise<void> {
  const headers = { 'content-type': 'application/json' };
  const answer = await fetch(COORDINATOR + path, { method: 'POST', headers, body: JSON.stringify(body) });
  if (!answer.ok) throw new Error(await answer.text());
}

/** Sells until a sale has stopped in `window`. */
async function sellUntil(app: INestApplication, window: Window): Promise<void> {
  const [barrier, transactions] = [app.get(Barrier), app.get(LocalTransactions)];
  let passed = 0;
  const stopsIn = (reached: Window) => reached === window && ++passed === STOPS_AT;
  for (let sale = 0; ; sale += 1) {
    const gid = `${window}-${sale}`;
    const checkBack = { contract: 'shop.check' };
    await post('/v1/transactions', { gid, pattern: 'message', driver: 'initiator', checkBack, branches: [{ contract: 'mail.send' }] });
    if (stopsIn('begun')) return;
    const sold = transactions.run(async (manager) => {
      await barrier.vouch(manager, gid);
      await recordEffect(manager, gid, 'sale', 'sold');
      if (stopsIn('written')) process.kill(process.pid, 'SIGKILL');
      if (sale === 0) throw new Error('the customer has left');
    });
    const hasCommitted = await sold.then(
      () => true,
      () => false,
    );
    if (!hasCommitted) continue;
    if (stopsIn('committed')) return;
    await post(`/v1/transactions/${gid}/submit`, {});
  }
}

async function main(): Promise<void> {
  const database = { options: sqliteOptions(DATABASE), drop: async () => undefined };
  const app = await buildService(database, { name: 'shop', http: 'off' }, []);
  await app.init();
  // The open local transaction comes last, because SQLite has only one writer.
  for (const window of ['begun', 'committed', 'written'] as const) await sellUntil(app, window);
}

void main();
