/** The coordinator's bundle keeps the names of classes, and does not rename closures. */
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';

it('keeps the names of classes that the bundler has to rename, and leaves functions alone', () => {
  const source = `
    import { Store as Other } from 'other';
    class Store { static self = Store }
    const closure = () => () => 1;
    console.log(JSON.stringify([Store.name, Other.name, closure()()]));`;
  const script = `
    import { build } from 'esbuild';
    import { withNamesOfClassesOnly } from './scripts/pack/class-names.mjs';
    const other = { name: 'other', setup(build) {
      build.onResolve({ filter: /^other$/ }, ({ path }) => ({ path, namespace: path }));
      build.onLoad({ filter: /./, namespace: 'other' }, () => ({ contents: 'export class Store {}' }));
    } };
    const options = { bundle: true, write: false, keepNames: true, minifyWhitespace: true, lineLimit: 20, plugins: [other] };
    const { outputFiles } = await build({ ...options, stdin: { contents: ${JSON.stringify(source)} } });
    const [text] = withNamesOfClassesOnly([outputFiles[0].text]);
    if (text.includes('__defProp(')) throw new Error(text);
    new Function(text)();`;
  const output = execFileSync(process.execPath, ['--input-type=module', '--eval', script], { cwd: join(import.meta.dirname, '../..') });
  expect(JSON.parse(String(output))).toEqual(['Store', 'Store', 1]);
});
