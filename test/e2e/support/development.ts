/** `assent dev` as a process. */
import { type ChildProcess, fork, spawn } from 'node:child_process';
import { cli } from './built.js';
import type { TestFolder } from './coordinators.js';

export const STARTS_WITHIN_MS = 200_000;

export class Development {
  output = '';
  private constructor(
    private readonly child: ChildProcess,
    readonly ended: Promise<number | null>,
  ) {}

  static run(folder: TestFolder, ...args: readonly string[]): Development {
    return Development.runWith({}, folder, ...args);
  }

  static runWith(environment: Readonly<Record<string, string>>, folder: TestFolder, ...args: readonly string[]): Development {
    const child = spawn(process.execPath, [cli, 'dev', ...args], {
      cwd: folder.path,
      env: { PATH: process.env.PATH ?? '', ...environment },
      stdio: ['ignore', 'pipe', 'pipe'],
    });
    const ended = new Promise<number | null>((resolve) => child.once('close', resolve));
    const development = new Development(child, ended);
    for (const stream of [child.stdout, child.stderr]) {
      stream.setEncoding('utf8').on('data', (text: string) => {
        development.output += text;
      });
    }
    return development;
  }

  stop(): void {
    this.child.kill('SIGINT');
  }
}

/** Starts the playground as `assent dev` does, and leaves it alone before it has loaded. Returns its exit code. */
export async function abandonPlayground(folder: TestFolder, port: number): Promise<number | null> {
  const child = fork(cli, ['playground', '--port', String(port)], {
    cwd: folder.path,
    execArgv: [],
    stdio: 'ignore',
  });
  child.disconnect();
  return new Promise((resolve) => child.once('exit', resolve));
}
