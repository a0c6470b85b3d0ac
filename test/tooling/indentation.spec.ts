import { execFileSync } from 'node:child_process';

const PROGRAM = `
  import { indentWithTabs } from './scripts/pack/indentation.mjs';
  process.stdout.write(indentWithTabs(process.argv[1]));`;

it('indents packed code with tabs, except inside literals', () => {
  const code = (indent: string) =>
    ['function f() {', `${indent}const mark = /\`/;`, `${indent}return \`SELECT 1`, '    FROM t` +', `${indent}${indent}mark;`, '}'].join(
      '\n',
    );
  expect(execFileSync(process.execPath, ['--input-type=module', '-e', PROGRAM, code('    ')], { encoding: 'utf8' })).toBe(code('\t'));
});
