/** The participant in Python (examples/python) with a PostgreSQL of its own. */
import { execFileSync } from 'node:child_process';
import { startPostgres } from '../support/postgres.js';
import { findProgram } from '../support/programs.js';
import { captureWarnings } from '../support/warnings.js';
import { canRunPython, preparePython } from './support/hotel-process.js';
import { type Example, hotelSuite } from './support/hotel-suite.js';

captureWarnings('does not serve');

async function prepare(_folder: string, port: number): Promise<Example> {
  const [command, postgres] = await Promise.all([preparePython(port), startPostgres()]);
  const sql = (statement: string) => execFileSync(findProgram('psql') ?? 'psql', [postgres.url, '-Atc', statement], { encoding: 'utf8' });
  return {
    command,
    environment: { DATABASE_URL: postgres.url },
    sql: (statement) => sql(statement).trim(),
    stop: () => postgres.stop(),
  };
}

(canRunPython ? describe : describe.skip)('the example in Python', () => {
  hotelSuite(prepare, { age: "UPDATE branch_barrier SET written_at = now() - interval '40 days'" });
});
