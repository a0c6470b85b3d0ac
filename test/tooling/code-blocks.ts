/** Finds the TypeScript in the guides and in the `@example` tags of the libraries, and type-checks all of it in one compiler program. */
import { readdirSync, readFileSync } from 'node:fs';
import { resolve } from 'node:path';
import ts from 'typescript';

export interface CodeBlock {
  readonly file: string;
  /** The line of `file` on which the code starts, counted from 1. */
  readonly line: number;
  readonly code: string;
}

const PRELUDE = 'test/tooling/code-blocks.prelude.txt';
/** The root does not install this package. */
const STRIPE_TYPES = './test/stripe/node_modules/stripe/esm/stripe.esm.node.d.ts';
/** If several entry points export a name, a block that does not import it gets that of the last one. */
const ENTRY_POINTS = [
  'assent/participant/standalone',
  'assent/participant/nest',
  'assent/client',
  'assent/client/nest',
  'assent/participant',
  'assent/testing',
];

/** The names that a block may use without importing them, in addition to all exports of the entry points. */
const OTHER_IMPORTS: Readonly<Record<string, readonly string[]>> = {
  '@assent/context': ['runInContext'],
  '@nestjs/common': ['Body', 'ConflictException', 'Controller', 'Get', 'Inject', 'Injectable', 'Module', 'Param', 'Post', 'UseGuards'],
  '@nestjs/core': ['NestFactory'],
  '@nestjs/microservices': ['EventPattern', 'MessagePattern', 'Payload', 'RpcException'],
  '@nestjs/testing': ['Test'],
  '@nestjs/typeorm': ['InjectRepository', 'TypeOrmModule'],
  'assent/payments': ['Payments', 'fromDecimal', 'pay', 'refund', 'servePayments', 'toDecimal'],
  'assent/payments/nest': ['paymentProviders'],
  rxjs: ['lastValueFrom'],
  stripe: ['Stripe'],
  typeorm: ['Column', 'DataSource', 'Entity', 'EntityManager', 'In', 'MoreThan', 'MoreThanOrEqual', 'PrimaryColumn', 'Repository'],
  zod: ['z'],
};

function inMethod(code: string): string {
  return `class Fragment extends Surroundings { async fragment() { ${code}\n} }`;
}

/** The class also has the fields of `Surroundings`, except for those that it declares itself. */
function inClass(code: string): string {
  const own = [...code.matchAll(/private readonly (\w+)/g)].map(([, name]) => ` | '${name}'`).join('');
  return `class Fragment { ${code}\n} interface Fragment extends Omit<Surroundings, never${own}> {}`;
}

/** For class members that are followed by statements, after the last blank line. */
function inClassWithStatements(code: string): string {
  return inClass(`${code.replace(/\n\n(?![\s\S]*\n\n)/, '\nasync fragment() {\n')}\n}`);
}

function inList(code: string): string {
  return inMethod(`void [${code}\n];`);
}

/** The ways to complete a fragment. The first one that parses is checked. */
const SHAPES = [inMethod, inClass, inClassWithStatements, inList];

function blocksIn(file: string, pattern: RegExp): CodeBlock[] {
  const text = readFileSync(file, 'utf8');
  return [...text.matchAll(pattern)].map((match) => {
    const code = match[1] ?? '';
    return { file, line: text.slice(0, match.index + match[0].indexOf(code)).split('\n').length, code };
  });
}

export const blocksOfPage = (page: string): CodeBlock[] => blocksIn(page, /^ *```ts\n([\s\S]*?)^ *```/gm);

export function examplesOfLibraries(): CodeBlock[] {
  return readdirSync('libs', { recursive: true, encoding: 'utf8' })
    .filter((file) => file.endsWith('.ts') && !file.endsWith('.spec.ts'))
    .flatMap((file) => blocksIn(`libs/${file}`, /@example\b([\s\S]*?)(?=\* @(?:example|param|returns|throws|see|deprecated)\b|\*\/)/g))
    .map((block) => ({ ...block, code: block.code.replace(/^ *\* ?/gm, '').replace(/^```.*$/gm, '') }));
}

const parses = (code: string) => ts.transpileModule(code, { reportDiagnostics: true }).diagnostics?.length === 0;

/** Writes one import for each name that the code mentions and does not import itself. */
function importsFor(code: string, own: string, known: ReadonlyMap<string, string>): string {
  const imported = new Set(own.replace(/'[^']*'/g, '').match(/\w+/g));
  return [...new Set(code.match(/\w+/g))]
    .filter((name) => known.has(name) && !imported.has(name))
    .map((name) => `import { ${name} } from '${known.get(name)}';`)
    .join(' ');
}

/** Turns a block into a module with the same line numbers, by moving its imports to the first line. */
function moduleOf(code: string, known: ReadonlyMap<string, string>): string {
  let own = '';
  const body = code
    .replace(/^ *import [^;]*;/gm, (statement) => {
      own += statement.replaceAll('\n', ' ');
      return statement.replace(/[^\n]/g, '');
    })
    .replace(/^( *)export /gm, '$1');
  const shaped = SHAPES.map((shape) => shape(body)).find(parses) ?? inMethod(body);
  return `${own} ${importsFor(body, own, known)} export {}; ${shaped}`;
}

/** Returns a function that builds a program from files in memory. All programs share the parsed files from the disk. */
function compiler(): (files: ReadonlyMap<string, string>) => ts.Program {
  const { config } = ts.readConfigFile('tsconfig.json', (path) => ts.sys.readFile(path)) as { config: object };
  const project = ts.parseJsonConfigFileContent({ ...config, include: [] }, ts.sys, resolve('.')).options;
  const paths = { ...project.paths, stripe: [STRIPE_TYPES] };
  const options = { ...project, paths, noEmit: true, isolatedModules: false, emitDecoratorMetadata: false };
  const host = ts.createCompilerHost(options);
  const parsed = new Map<string, ts.SourceFile | undefined>();
  return (files) => {
    const getSourceFile: ts.CompilerHost['getSourceFile'] = (name, version) => {
      const text = files.get(name);
      if (text !== undefined) return ts.createSourceFile(name, text, version);
      if (!parsed.has(name)) parsed.set(name, host.getSourceFile(name, version));
      return parsed.get(name);
    };
    return ts.createProgram([...files.keys()], options, { ...host, getSourceFile });
  };
}

/** Maps each name that blocks may use without an import to the module that exports it. */
function knownNames(compile: ReturnType<typeof compiler>): Map<string, string> {
  const fileOf = (entry: string) => resolve(`test/tooling/${entry.replaceAll('/', '-')}.ts`);
  const program = compile(new Map(ENTRY_POINTS.map((entry) => [fileOf(entry), `export * from '${entry}';`])));
  const checker = program.getTypeChecker();
  const exported = ENTRY_POINTS.map((entry) => {
    const source = program.getSourceFile(fileOf(entry));
    const symbol = source && checker.getSymbolAtLocation(source);
    return [entry, symbol === undefined ? [] : checker.getExportsOfModule(symbol).map(({ name }) => name)] as const;
  });
  return new Map([...exported, ...Object.entries(OTHER_IMPORTS)].flatMap(([entry, names]) => names.map((name) => [name, entry] as const)));
}

/** Returns the compiler's errors as `file:line: message`, for the prelude and for the blocks. */
export function errorsIn(blocks: readonly CodeBlock[]): string[] {
  const compile = compiler();
  const known = knownNames(compile);
  const prelude = readFileSync(PRELUDE, 'utf8');
  const modules = [
    { file: PRELUDE, line: 1, code: `${importsFor(prelude, '', known)} declare global { ${prelude} }` },
    ...blocks.map((block) => ({ ...block, code: moduleOf(block.code, known) })),
  ].map((block, index) => ({ ...block, path: resolve(`test/tooling/block-${index}.ts`) }));
  const program = compile(new Map(modules.map(({ path, code }) => [path, code])));
  return modules.flatMap(({ file, line, path }) => {
    const source = program.getSourceFile(path);
    if (source === undefined) throw new Error(`The block at ${file}:${line} was not compiled`);
    return [...program.getSyntacticDiagnostics(source), ...program.getSemanticDiagnostics(source)].map(
      ({ start = 0, messageText }) =>
        `${file}:${line + source.getLineAndCharacterOfPosition(start).line}: ${ts.flattenDiagnosticMessageText(messageText, ' ')}`,
    );
  });
}
