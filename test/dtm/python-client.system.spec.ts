/** The Python client of dtm, unchanged, with a barrier on MariaDB. It knows neither XA nor workflows. */
import { join } from 'node:path';
import { mariadb } from '../support/databases.js';
import { hasPython, pythonWith } from '../support/python.js';
import { PREPARE_WITHIN_MS } from './support/bank.js';
import { bankSuite } from './support/bank-suite.js';

const program = join(__dirname, 'clients/python');

async function prepare(): Promise<readonly string[]> {
  return [await pythonWith(join(program, 'requirements.txt'), PREPARE_WITHIN_MS), join(program, 'bank.py')];
}

const patterns = { 'a saga': { pattern: 'saga' }, 'a TCC': { pattern: 'tcc' }, 'a message': { pattern: 'msg' } };

(mariadb.url !== null && hasPython() ? describe : describe.skip)('the Python client of dtm', () => bankSuite(mariadb, prepare, patterns));
