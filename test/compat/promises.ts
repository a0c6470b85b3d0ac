/** What a checkout offers to programs: a list of names, taken from its sources and from the documents that are generated from them. */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type ts from 'typescript';

/** What is offered, such as `export assent/client AssentClient`, and its parts: here the members of the class. */
export type Promises = ReadonlyMap<string, ReadonlySet<string>>;

/** `exported`: see `exportsOf`. Texts of the log are not found by themselves: `promises.txt` has those that pages name. */
export function promisesOf(root: string, exported: Promises): Promises {
  const read = (path: string) => (existsSync(join(root, path)) ? readFileSync(join(root, path), 'utf8') : '');
  const reference = (page: string) => read(`docs/reference/${page}`);
  const sources = sourcesIn(root);
  const { scripts } = JSON.parse(read('package.json')) as { readonly scripts: object };
  return new Map([
    ...exported,
    ...rowsOf('variable', reference('configuration.md')),
    ...named('metric', sources, /'(assent_[a-z_]+)'/g),
    ...rowsOf('metric', reference('metrics.md')).filter(([name]) => name.startsWith('metric assent_')),
    ...named('error', read('docs/errors.md'), /<a id="(\w+)">/g),
    ...routesOf(JSON.parse(read('docs/openapi.json')) as OpenApi),
    ...commandsOf(reference('command-line.md')),
    ...named('command npm run', Object.keys(scripts).join('\n'), /^(start|assent|cluster|keys|rules|restored|audit:verify)$/gm),
  ]);
}

/** Those of the texts that a source file quotes: log lines and the codes in them. */
export function writtenIn(root: string, texts: readonly string[]): readonly string[] {
  const sources = sourcesIn(root);
  return texts.filter((text) => sources.includes(`'${text}'`));
}

export function readPromises(text: string): Promises {
  return new Map(
    text
      .split('\n')
      .filter((line) => line !== '' && !line.startsWith('#'))
      .map((line) => {
        const [subject = '', parts = ''] = line.split(': ');
        return [subject, new Set(parts.split(' ').filter((part) => part !== ''))];
      }),
  );
}

/** With everything that either of the two has. */
export function joined(promises: Promises, more: Promises): Promises {
  const parts = (subject: string) => new Set([...(promises.get(subject) ?? []), ...(more.get(subject) ?? [])]);
  return new Map([...promises.keys(), ...more.keys()].map((subject) => [subject, parts(subject)]));
}

export function writePromises(promises: Promises): string {
  const lines = [...promises].map(([subject, parts]) => (parts.size === 0 ? subject : `${subject}: ${[...parts].sort().join(' ')}`));
  return `${lines.sort().join('\n')}\n`;
}

/** What `present` lacks, as lines of `promises.txt`. */
export function missing(promises: Promises, present: Promises): readonly string[] {
  return [...promises].flatMap(([subject, parts]) => {
    const now = present.get(subject);
    if (now === undefined) return subject;
    const gone = [...parts].filter((part) => !now.has(part));
    return gone.length === 0 ? [] : `${subject}: ${gone.join(' ')}`;
  });
}

/** The text of all files of the product. */
function sourcesIn(root: string): string {
  return ['apps', 'libs']
    .flatMap((folder) => readdirSync(join(root, folder), { recursive: true, encoding: 'utf8' }).map((file) => join(root, folder, file)))
    .filter((file) => file.includes('/src/') && /(?<!\.spec|\.d)\.ts$/.test(file))
    .map((file) => readFileSync(file, 'utf8'))
    .join('\n');
}

function named(kind: string, text: string, pattern: RegExp): (readonly [string, ReadonlySet<string>])[] {
  return [...text.matchAll(pattern)].map(([, name]) => [`${kind} ${name}`, new Set<string>()]);
}

/** The first column of tables. Metrics have their labels in the third. */
function rowsOf(kind: string, page: string): (readonly [string, ReadonlySet<string>])[] {
  return [...page.matchAll(/^\| `(\w+)` \| [^|]* \| ([^|]*) \|/gm)].map(([, name, labels = '']) => {
    const parts = kind === 'metric' ? [...labels.matchAll(/`(\w+)`/g)].map(([, label = '']) => label) : [];
    return [`${kind} ${name}`, new Set(parts)];
  });
}

interface OpenApi {
  readonly paths: Readonly<Record<string, Readonly<Record<string, Operation>>>>;
}

interface Operation {
  readonly parameters?: readonly { readonly name: string }[];
  readonly requestBody?: { readonly content: Readonly<Record<string, { readonly schema: { readonly properties?: object } }>> };
}

/** Routes with their parameters and the fields of their requests. `stored-data.spec.ts` compares answers. */
function routesOf({ paths }: OpenApi): (readonly [string, ReadonlySet<string>])[] {
  return Object.entries(paths).flatMap(([path, operations]) =>
    Object.entries(operations).map(([method, { parameters = [], requestBody }]) => {
      const fields = Object.values(requestBody?.content ?? {}).flatMap(({ schema }) => Object.keys(schema.properties ?? {}));
      return [`route ${method.toUpperCase()} ${path}`, new Set([...parameters.map(({ name }) => name), ...fields])] as const;
    }),
  );
}

/** The commands of the page with their options. */
function commandsOf(page: string): (readonly [string, ReadonlySet<string>])[] {
  const options = [
    ...[...page.matchAll(/^\| (`[^|]*`) \| `(?:-\w, )?(--[\w-]+)/gm)].map(([, of = '', option = '']) => [of, option] as const),
    ...[...page.matchAll(/^\| `(?:-\w, )?(--[\w-]+)[^|]*\| [^|]* \| ([^|]*) \|$/gm)].map(
      ([, option = '', of = '']) => [of, option] as const,
    ),
  ];
  return [...page.matchAll(/^\| (?:<a id="[\w-]+"><\/a>)+`assent ([\w-]+)/gm)].map(([, name = '']) => {
    const own = options.filter(([of]) => new RegExp(`\`${name}[ \`]`).test(of)).map(([, option]) => option);
    return [`command assent ${name}`, new Set(['--help', ...own])] as const;
  });
}

/** The libraries that programs import, as `tsconfig.json` names them. The package does not export `pool`, `schema`, `propagation` and `memory`. */
const LIBRARIES = /^@assent\/(?!(?:participant\/(?:pool|schema)|client\/propagation|testing\/memory)$)(client|participant|testing)(\/|$)/;

/** A program of the libraries of a checkout, and of further files. */
export function programOf(compiler: typeof ts, root: string, files: readonly string[]): ts.Program {
  const { config } = compiler.readConfigFile(join(root, 'tsconfig.json'), compiler.sys.readFile) as { readonly config: object };
  const { options } = compiler.parseJsonConfigFileContent({ ...config, files: [], include: [] }, compiler.sys, root);
  return compiler.createProgram([...librariesOf(options).map(([, file]) => join(root, file)), ...files], {
    ...options,
    rootDir: '/',
    noEmit: true,
  });
}

function librariesOf({ paths = {} }: ts.CompilerOptions): readonly (readonly [string, string])[] {
  return Object.entries(paths).flatMap(([name, [file]]) => (LIBRARIES.test(name) && file !== undefined ? [[name, file]] : []));
}

/** What the libraries export, with the members of classes and interfaces. The package omits those that are tagged as internal. */
export function exportsOf(compiler: typeof ts, root: string, program: ts.Program): Promises {
  const checker = program.getTypeChecker();
  return new Map(
    librariesOf(program.getCompilerOptions()).flatMap(([library, file]) => {
      const module = checker.getSymbolAtLocation(program.getSourceFile(join(root, file))!)!;
      return checker.getExportsOfModule(module).map((symbol) => {
        const target = (symbol.flags & compiler.SymbolFlags.Alias) === 0 ? symbol : checker.getAliasedSymbol(symbol);
        return [`export ${library} ${symbol.name}`, new Set(membersOf(compiler, checker, target))] as const;
      });
    }),
  );
}

function membersOf(compiler: typeof ts, checker: ts.TypeChecker, symbol: ts.Symbol): readonly string[] {
  if ((symbol.flags & (compiler.SymbolFlags.Class | compiler.SymbolFlags.Interface | compiler.SymbolFlags.TypeAlias)) === 0) return [];
  const statics = (symbol.flags & compiler.SymbolFlags.Class) === 0 ? [] : checker.getTypeOfSymbol(symbol).getProperties();
  const isOwn = ({ declarations: [declaration] = [] }: ts.Symbol) =>
    declaration !== undefined &&
    !declaration.getSourceFile().fileName.includes('node_modules') &&
    !compiler.getJSDocTags(declaration).some(({ tagName }) => tagName.text === 'internal') &&
    (compiler.getCombinedModifierFlags(declaration) & compiler.ModifierFlags.NonPublicAccessibilityModifier) === 0;
  const members = [...checker.getDeclaredTypeOfSymbol(symbol).getProperties(), ...statics].filter(isOwn);
  // The compiler appends an id to the name of a symbol-keyed member, and that id depends on the order of the files.
  return members.map(({ name }) => name.replace(/@\d+$/, ''));
}
