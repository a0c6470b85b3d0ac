/** The code blocks of `docs/start/getting-started.md`: source files and shell commands. */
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

const [firstSaga = '', nest = '', ownSteps = ''] = text.split(/^## (?:3\. In NestJS|Steps without NestJS)$/m);
const plain = firstSaga + ownSteps;

/** The files and commands of the parts without a framework. */
export const withoutNest = { files: filesIn(plain), steps: stepsIn(plain) };

/** The files of the Nest project, with the constant `database` that the page shows for this type of TypeORM. */
export function sourceFilesFor(type: 'better-sqlite3' | 'mysql' | 'postgres'): readonly SourceFile[] {
  const [database = ''] = new RegExp(`^const database = \\{ type: '${type}'.*$`, 'm').exec(nest) ?? [];
  return filesIn(nest.replace(/^const database = .*$/m, database));
}

/** The commands for the Nest project. */
export const steps = stepsIn(nest);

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
