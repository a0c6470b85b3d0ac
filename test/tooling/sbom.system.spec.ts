/** The software bill of materials that `npm run pack` writes. */
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';

/** `packages` is an expression, which can use the functions of the scripts. */
function sbomOf(packages: string): { readonly components: readonly { readonly name: string }[] } {
  const program = `
    import { consoleInputs } from './scripts/build-console.mjs';
    import { packagesOf } from './scripts/pack/licenses.mjs';
    import { sbomOf } from './scripts/pack/sbom.mjs';
    console.log(JSON.stringify(sbomOf({ name: 'assent', version: '1.2.3', license: 'Apache-2.0' }, ${packages})));`;
  return JSON.parse(execFileSync(process.execPath, ['--input-type=module', '--eval', program], { encoding: 'utf8' })) as ReturnType<
    typeof sbomOf
  >;
}

describe('the bill of materials', () => {
  it('lists the package of each bundled file with its installed version, its package URL and its license', () => {
    const { version } = JSON.parse(readFileSync('node_modules/@nestjs/core/package.json', 'utf8')) as { readonly version: string };
    const files = ['dist/apps/coordinator/src/cli.js', 'node_modules/@nestjs/core/index.js', 'node_modules/@nestjs/core/router/index.js'];
    expect(sbomOf(`packagesOf(${JSON.stringify(files)})`)).toMatchObject({
      bomFormat: 'CycloneDX',
      metadata: { component: { type: 'application', purl: 'pkg:npm/assent@1.2.3' } },
      components: [{ name: '@nestjs/core', version, purl: `pkg:npm/%40nestjs/core@${version}`, licenses: [{ expression: 'MIT' }] }],
    });
  });

  it('lists each version of a package once, however often it is installed', () => {
    const packages = ['1.0.0', '2.0.0', '1.0.0'].map((version) => ({ name: 'a', version }));
    expect(sbomOf(JSON.stringify(packages)).components).toMatchObject([{ version: '1.0.0' }, { version: '2.0.0' }]);
  });

  it('reads the list of licenses that old packages have', () => {
    const old = "[{ name: 'a', version: '1.0.0', licenses: [{ type: 'MIT' }, { type: 'ISC' }] }]";
    expect(sbomOf(old).components).toMatchObject([{ licenses: [{ expression: 'MIT OR ISC' }] }]);
  });

  it('finds the packages of the console', () => {
    expect(sbomOf('packagesOf(consoleInputs())').components.map(({ name }) => name)).toContain('react-dom');
  });
});
