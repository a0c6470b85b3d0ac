/** The code blocks of `docs/start/getting-started.md` and of the first lessons in `docs/guides/standalone.md`: source files and shell commands. */
import { readFileSync } from 'node:fs';

/** A block of source code whose first line is a comment with its path. */
export interface SourceFile {
  readonly path: string;
  readonly text: string;
}

/** A block of shell commands. Comments say what their output contains. */
export interface Step {
  readonly commands: string;
  readonly expected: readonly string[];
}

const text = readFileSync('docs/start/getting-started.md', 'utf8');

const [tcc = '', saga = '', test = ''] = text.split(/^## (?:6\. Run it as a saga|7\. Test it .*)$/m);
const [plain = ''] = readFileSync('docs/guides/standalone.md', 'utf8').split(/^## Express with Prisma$/m);

/** The files and commands of the parts without a framework. */
export const withoutNest = { files: filesIn(plain), steps: stepsIn(plain) };

export type Lessons = Readonly<Record<'tcc' | 'saga', readonly SourceFile[]>>;

/** The files of the Nest project for each version of its checkout, with the constant `database` that the page shows for this type. */
export function sourceFilesFor(type: 'better-sqlite3' | 'mysql' | 'postgres'): Lessons {
  const [database = ''] = new RegExp(`^const database = \\{ type: '${type}'.*$`, 'm').exec(text) ?? [];
  const files = filesIn(tcc.replace(/^const database = .*$/m, database) + test);
  const changed = files.map((file) => blocksIn(saga, 'diff').reduce(withDiff, file));
  return { tcc: files, saga: [...changed, ...filesIn(saga)] };
}

/** The commands for the Nest project. */
export const steps = { tcc: stepsIn(tcc), saga: stepsIn(saga), test: stepsIn(test) };

/** A line that replaces no other is added at the top. */
function withDiff(file: SourceFile, diff: string): SourceFile {
  if (!diff.startsWith(`// ${file.path}\n`)) return file;
  const changes = [...diff.matchAll(/^(?:-(.*\n))?\+(.*\n)/gm)];
  return { ...file, text: changes.reduce((code, [, removed = '', added = '']) => code.replace(removed, added), file.text) };
}

function filesIn(part: string): readonly SourceFile[] {
  return blocksIn(part, '[jt]s').flatMap((block) => {
    const [, path] = /^\/\/ (\S+)\n/.exec(block) ?? [];
    return path === undefined ? [] : [{ path, text: block }];
  });
}

function stepsIn(part: string): readonly Step[] {
  return blocksIn(part, 'sh').map((block) => {
    const lines = block.trim().split('\n');
    return {
      commands: lines.filter((line) => !line.startsWith('# ')).join('\n'),
      expected: lines.filter((line) => line.startsWith('# ')).map((line) => line.slice(2)),
    };
  });
}

function blocksIn(part: string, language: string): readonly string[] {
  return [...part.matchAll(new RegExp(`^\`\`\`${language}\\n([\\s\\S]*?)^\`\`\`$`, 'gm'))].map(([, block = '']) => block);
}
