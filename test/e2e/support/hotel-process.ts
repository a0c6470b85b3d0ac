/** The examples of participants in other languages, as processes: each is a hotel with the same contracts. */
import { type ChildProcess, execFile, spawn, spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { findProgram } from '../../support/programs.js';
import { hasPython, pythonWith } from '../../support/python.js';
import { until } from './coordinators.js';

const run = promisify(execFile);
/** Downloads and compilation on a slow machine. */
export const PREPARE_WITHIN_MS = 2_400_000;
const READY_WITHIN_MS = 300_000;
const PYTHON = 'examples/python';
const GO = 'examples/go';

export const canRunPython = findProgram('postgres') !== null && hasPython();
export const canRunGo = spawnSync('go', ['version'], { stdio: 'ignore' }).status === 0;

/** A program with its arguments, and the folder in which it runs. */
export interface Command {
  readonly program: string;
  readonly args: readonly string[];
  readonly cwd?: string;
}

export async function preparePython(port: number): Promise<Command> {
  const program = await pythonWith(join(PYTHON, 'requirements.txt'), PREPARE_WITHIN_MS);
  return { program, args: ['-m', 'uvicorn', 'hotel:app', '--port', String(port)], cwd: PYTHON };
}

/** Compiles the example into `folder`. */
export async function prepareGo(folder: string): Promise<Command> {
  const program = join(folder, 'hotel');
  await run('go', ['build', '-o', program, '.'], { cwd: GO, timeout: PREPARE_WITHIN_MS });
  return { program, args: [] };
}

export class HotelProcess {
  private output = '';
  private readonly ended: Promise<void>;

  private constructor(
    private readonly child: ChildProcess,
    readonly url: string,
  ) {
    for (const stream of [child.stdout, child.stderr]) {
      stream?.setEncoding('utf8').on('data', (text: string) => {
        this.output += text;
      });
    }
    const killOnExit = () => child.kill('SIGKILL');
    process.once('exit', killOnExit);
    this.ended = new Promise((resolve) => {
      child.once('close', () => {
        process.removeListener('exit', killOnExit);
        resolve();
      });
    });
  }

  /** Starts the service and waits until it answers. */
  static async start({ program, args, cwd }: Command, port: number, environment: Readonly<Record<string, string>>): Promise<HotelProcess> {
    const env = { ...process.env, PORT: String(port), ...environment };
    const child = spawn(program, args, { cwd, env, stdio: ['ignore', 'pipe', 'pipe'] });
    const hotel = new HotelProcess(child, `http://localhost:${port}`);
    const answers = async () => {
      if (child.exitCode !== null) throw new Error(`It ended with ${child.exitCode}: ${hotel.output}`);
      return (await hotel.read('/rooms/double').catch(() => null)) !== null;
    };
    await until('the example answers', answers, READY_WITHIN_MS);
    return hotel;
  }

  /** The numbers of a room or a guest. */
  async read(path: string): Promise<Readonly<Record<string, number>>> {
    const answer = await fetch(this.url + path);
    if (!answer.ok) throw new Error(`${path} is answered ${answer.status}: ${this.output}`);
    return (await answer.json()) as Record<string, number>;
  }

  async stop(): Promise<void> {
    this.child.kill('SIGTERM');
    await this.ended;
  }
}
