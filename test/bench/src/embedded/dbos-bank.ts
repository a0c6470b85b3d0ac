/**
 * The same two statements as a workflow of DBOS. Plain `steps` are its fastest form, but an interrupted one may take effect twice. Its
 * `transactions` take effect exactly once, like Assent's steps. The arguments are the folder in which DBOS is installed, the URL of the
 * database, and the form.
 */
import { createRequire } from 'node:module';
import { join } from 'node:path';
import pg from 'pg';
import type { Transfer } from '../../../support/bank.js';
import type { Dbos } from '../dbos-sdk.js';
import { serveRounds } from './rounds.js';

interface DataSource {
  readonly client: { execute(statement: object): Promise<unknown> };
  runTransaction: Dbos['runStep'];
}

interface DataSourceClass {
  new (name: string, configuration: object): DataSource;
  initializeDBOSSchema(configuration: object): Promise<void>;
}

type Add = (name: string, id: number, amount: number) => Promise<void>;

const ADD = 'UPDATE account SET balance = balance + $1 WHERE id = $2';
const [folder = '', url = '', form] = process.argv.slice(2);
const load = createRequire(join(folder, 'index.js'));
const { DBOS } = load('@dbos-inc/dbos-sdk') as { readonly DBOS: Dbos };

function inSteps(): Add {
  const pool = new pg.Pool({ connectionString: url });
  return (name, id, amount) => DBOS.runStep(async () => void (await pool.query(ADD, [amount, id])), { name });
}

async function inTransactions(): Promise<Add> {
  const { DrizzleDataSource } = load('@dbos-inc/drizzle-datasource') as { readonly DrizzleDataSource: DataSourceClass };
  const { sql } = load('drizzle-orm') as { readonly sql: (text: TemplateStringsArray, ...values: number[]) => object };
  await DrizzleDataSource.initializeDBOSSchema({ connectionString: url });
  const source = new DrizzleDataSource('bank', { connectionString: url });
  return (name, id, amount) => {
    const update = sql`UPDATE account SET balance = balance + ${amount} WHERE id = ${id}`;
    return source.runTransaction(async () => void (await source.client.execute(update)), { name });
  };
}

const add = form === 'transactions' ? await inTransactions() : inSteps();

async function transfer({ from, to, amount }: Transfer): Promise<void> {
  await add('withdraw', from, -amount);
  await add('deposit', to, amount);
}

const workflow = DBOS.registerWorkflow(transfer, { name: 'transfer' });
DBOS.setConfig({ name: 'bank', systemDatabaseUrl: url, logLevel: 'warn' });
await DBOS.launch();
serveRounds(workflow);
