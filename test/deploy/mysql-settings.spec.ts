/** The shipped settings apply to the whole server, which other applications may share. */
import { readFileSync } from 'node:fs';

it("keeps the server's SQL mode, which rejects invalid dates and divisions by zero", () => {
  const settings = readFileSync('deploy/mysql/assent.cnf', 'utf8');
  expect(settings).not.toMatch(/^sql[_-]mode/m);
});
