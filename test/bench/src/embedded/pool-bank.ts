/**
 * The bank on a `pg` pool, like that of DBOS, with an embedded coordinator. The argument is the URL of the database that both share.
 */
import { type Branch, createParticipant, guardPool, poolDatabase } from 'assent/participant/standalone';
import pg from 'pg';
import type { Transfer } from '../../../support/bank.js';
import { serveRounds } from './rounds.js';

const database = {
  ...poolDatabase(guardPool(new pg.Pool({ connectionString: process.argv[2] }))),
  isolationLevel: 'READ COMMITTED' as const,
};
const bank = createParticipant({ name: 'bank', database, coordinator: true, createTables: true });

type Context = Branch<{ query(text: string, values: number[]): Promise<unknown> }>;

async function add({ tx }: Context, id: number, amount: number): Promise<void> {
  await tx.query('UPDATE account SET balance = balance + $1 WHERE id = $2', [amount, id]);
}

const withdraw = bank.step('withdraw', {
  action: ({ from, amount }: Transfer, branch) => add(branch, from, -amount),
  compensate: ({ from, amount }: Transfer, branch) => add(branch, from, amount),
});
const deposit = bank.step('deposit', {
  action: ({ to, amount }: Transfer, branch) => add(branch, to, amount),
  compensate: ({ to, amount }: Transfer, branch) => add(branch, to, -amount),
});
const transfer = bank.saga('transfer', async (order: Transfer, saga) => {
  await saga.step(withdraw, order);
  await saga.step(deposit, order);
});

await bank.start();
serveRounds(async (order) => {
  const { status } = await transfer.run(order);
  if (status !== 'committed') throw new Error(`The transfer is ${status}`);
});
