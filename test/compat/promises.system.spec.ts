/**
 * `promises.txt` lists what the last release has offered to programs. A name may leave it only together with a line in the changelog. With
 * each release its new names join the list: `UPDATE_PROMISES=1 npm test -- test/compat/promises`. Instead of 1, the variable can name another
 * checkout.
 */
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import ts from 'typescript';
import { usersPages } from '../documents/pages.js';
import { exportsOf, joined, missing, programOf, promisesOf, readPromises, writePromises, writtenIn } from './promises.js';

const LIST = join(__dirname, 'promises.txt');
const root = join(__dirname, '../..');
const { UPDATE_PROMISES: update } = process.env;

describe('programs written for released builds', () => {
  const programs = readdirSync(__dirname, { recursive: true, encoding: 'utf8' }).filter((file) => file.endsWith('/program.ts'));
  const program = programOf(
    ts,
    root,
    programs.map((file) => join(__dirname, file)),
  );

  it('find everything that these builds have offered', () => {
    const present = promisesOf(root, exportsOf(ts, root, program));
    const listed = readPromises(readFileSync(LIST, 'utf8'));
    if (update !== undefined) {
      const other = update === '1' ? present : promisesOf(update, exportsOf(ts, update, programOf(ts, update, [])));
      writeFileSync(LIST, writePromises(joined(listed, other)));
    }
    const logs = [...listed.keys()].flatMap((line) => (line.startsWith('log ') ? [line.slice('log '.length)] : []));
    const written = new Map(writtenIn(root, logs).map((text) => [`log ${text}`, new Set<string>()]));
    expect(missing(listed, joined(present, written))).toEqual([]);
  });

  it('are offered no new name that the manual does not mention, because the next release will promise it', () => {
    const released = readPromises(readFileSync(LIST, 'utf8'));
    const words = new Set(usersPages.flatMap((file) => readFileSync(join(root, 'docs', file), 'utf8').split(/\W+/)));
    const added = [...exportsOf(ts, root, program).keys()].filter((line) => !released.has(line));
    expect(added.filter((line) => !words.has(line.split(' ').at(-1) ?? ''))).toEqual([]);
  });

  it('are offered no internal methods of the classes that they can inject', () => {
    const offered = exportsOf(ts, root, program);
    const membersOf = (name: string) => [...(offered.get(`export @assent/${name}`) ?? [])].sort();
    expect([membersOf('participant/nest Mover'), membersOf('participant/nest Transactions')]).toEqual([
      ['make'],
      ['commitWith', 'read', 'run'],
    ]);
    const released = readPromises(readFileSync(LIST, 'utf8'));
    const added = { 'participant Movements': [], 'participant LocalTransactions': ['commitWith'] };
    for (const [name, members] of Object.entries(added))
      expect(membersOf(name)).toEqual([...new Set([...(released.get(`export @assent/${name}`) ?? []), ...members])].sort());
  });

  it.each(programs)('compile: %s', (file) => {
    const source = program.getSourceFile(join(__dirname, file));
    const problems = program.getSemanticDiagnostics(source).map(({ messageText }) => ts.flattenDiagnosticMessageText(messageText, '\n'));
    expect(problems).toEqual([]);
  });
});
