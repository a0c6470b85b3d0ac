/**
 * The initiator of `two-phase-messages.system.spec.ts`, as a process of its own: sends a message with each sale, one after the other, and kills
 * itself in one window.
 */
import { sqliteOptions } from '@assent/database/sqlite';
import { Barrier, LocalTransactions } from '../../../libs/participant/src/index.js';
import { buildService } from '../../../libs/participant/test/support/running-service.js';
import { recordEffect } from '../../../libs/participant/test/support/test-service.js';

/** After the message was begun; inside the local transaction; after its COMMIT and before the submit. */
export type Window = 'begun' | 'written' | 'committed';

/** The sale that meets its end in the window. */
const DIES_AT = 3;

const { DATABASE = '', COORDINATOR = '', WINDOW } = process.env;
let passed = 0;

function passes(window: Window): void {
  if (window !== WINDOW) return;
  passed += 1;
  if (passed === DIES_AT) process.kill(process.pid, 'SIGKILL');
}

async function post(path: string, body: object): Promise<void> {
  const headers = { 'content-type': 'application/json' };
  const answer = await fetch(COORDINATOR + path, { method: 'POST', headers, body: JSON.stringify(body) });
  if (!answer.ok) throw new Error(await answer.text());
}

async function main(): Promise<void> {
  const database = { options: sqliteOptions(DATABASE), drop: async () => undefined };
  const app = await buildService(database, { name: 'shop', http: 'off' }, []);
  await app.init();
  const [barrier, transactions] = [app.get(Barrier), app.get(LocalTransactions)];
  for (let sale = 0; ; sale += 1) {
    const gid = `${WINDOW}-${sale}`;
    const checkBack = { contract: 'shop.check' };
    await post('/v1/transactions', { gid, pattern: 'message', driver: 'initiator', checkBack, branches: [{ contract: 'mail.send' }] });
    passes('begun');
    const sold = transactions.run(async (manager) => {
      await barrier.vouch(manager, gid);
      await recordEffect(manager, gid, 'sale', 'sold');
      passes('written');
      if (sale === 0) throw new Error('the customer has left');
    });
    const hasCommitted = await sold.then(
      () => true,
      () => false,
    );
    if (!hasCommitted) continue;
    passes('committed');
    await post(`/v1/transactions/${gid}/submit`, {});
  }
}

void main();
