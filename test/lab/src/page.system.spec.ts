/** test/lab/README.md names each scheme of the lab. `UPDATE_DOCS=1` rewrites the rows. */
import { readFileSync } from 'node:fs';
import { rowOf, withRows, writeRows } from '../../support/page-rows.js';
import { schemes } from './schemes/index.js';

const file = 'test/lab/README.md';

it('test/lab/README.md says how each scheme takes units, and which checks catch it', () => {
  const rows = schemes.map(({ name, how, breaks }) => rowOf(`\`${name}\``, how, breaks.map((check) => `\`${check}\``).join(', ')));
  if (process.env.UPDATE_DOCS === '1') writeRows(file, rows);
  const page = readFileSync(file, 'utf8');
  expect(withRows(page, rows)).toBe(page);
});
