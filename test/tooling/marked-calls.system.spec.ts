/** Editors and linters mark the calls whose types promise more than JSON delivers, and all of them still compile. */
import { join, resolve } from 'node:path';
import ts from 'typescript';

const root = resolve(import.meta.dirname, '../..');
const file = join(root, 'test/tooling/marked-calls.ts');

const marked = [
  `saga.value('a', () => new Date())`,
  `saga.value('b', async () => ({ lines: [{ dueAt: new Date() as Date | null }] }))`,
  `saga.value('c', () => [1].find(Boolean))`,
  `saga.value('d', () => Buffer.from(''))`,
  `saga.value('e', () => order)`,
  `saga.continueWith({ ...payload, mnth: 2 })`,
  `saga.continueWith({ month: 'two' })`,
  `saga.race({ arm: (scope) => scope.continueWith({ mnth: 2 }) })`,
];
const unmarked = [
  `saga.value('f', () => Date.now())`,
  `saga.value('g', async () => ({ name: 'a', note: undefined as string | undefined, tags: ['x'] }))`,
  `saga.value('h', () => console.log())`,
  `saga.value('i', () => JSON.parse('1'))`,
  `saga.value('j', (): unknown => 1)`,
  `saga.value('k', () => category)`,
  `(<T>(read: () => T): Promise<T> => saga.value('l', read))(() => 1)`,
  `saga.continueWith({ ...payload, month: 2 })`,
  `saga.continueWith({})`,
  `helper(saga)`,
  `saga.race({ helper }, { unfinished: 'abandon' }).then(({ unfinished }) => unfinished.length)`,
];
const lines = [
  `import type { SagaContext } from 'assent/client';`,
  `import { createParticipant } from 'assent/participant/standalone';`,
  `import { z } from 'zod';`,
  'interface Category { parent: Category | null; children: Category[] }',
  'interface Order { customer: { orders: Order[]; since: Date } }',
  'declare const category: Category, order: Order, helper: (saga: SagaContext) => Promise<void>;',
  `createParticipant({ name: 'shop' }).saga('bill', { payload: z.object({ month: z.number().default(1) }) }, async (payload, saga) => {`,
  ...[...marked, ...unmarked].map((call) => `await ${call};`),
  '});',
];

it('marks values that JSON changes, and misspelt members of a successor', () => {
  const { config } = ts.readConfigFile(join(root, 'tsconfig.json'), ts.sys.readFile);
  const { options } = ts.parseJsonConfigFileContent({ ...config, include: [], files: [file] }, ts.sys, root);
  const read = (name: string) => (name === file ? lines.join('\n') : ts.sys.readFile(name));
  const service = ts.createLanguageService({
    getCompilationSettings: () => ({ ...options, types: ['node'] }),
    getScriptFileNames: () => [file],
    getScriptVersion: () => '1',
    getScriptSnapshot: (name) => ts.ScriptSnapshot.fromString(read(name) ?? ''),
    getCurrentDirectory: () => root,
    getDefaultLibFileName: ts.getDefaultLibFilePath,
    readFile: read,
    fileExists: (name) => name === file || ts.sys.fileExists(name),
  });
  const lineOf = ({ file: source, start }: ts.Diagnostic) => lines[source!.getLineAndCharacterOfPosition(start!).line];
  expect(service.getSemanticDiagnostics(file).map(({ messageText }) => ts.flattenDiagnosticMessageText(messageText, ' '))).toEqual([]);
  const deprecations = service.getSuggestionDiagnostics(file).filter(({ reportsDeprecated }) => reportsDeprecated);
  expect(deprecations.map(lineOf)).toEqual(marked.map((call) => `await ${call};`));
});
