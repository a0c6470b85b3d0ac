/**
 * A private server on a port of this machine with its data in a temporary folder, for tests, measurements and fault scripts. No network beyond loopback,
 * no password, nothing of the system's own server is touched.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { LaunchedProcess } from '../../libs/runtime/src/processes/index.ts';

export interface ServerProgram {
  readonly name: string;
  /** Its path; `null` if it is not installed. */
  readonly path: string | null;
  /** What a client says first (nothing, if the server does), and the begin of the answer of a server that is ready. */
  readonly greeting: readonly [said: string, answered: string];
  options(port: number, storeDir: string): readonly string[];
}

const ANSWERS_WITHIN_MS = 10_000;

export class PrivateProcess {
  readonly storeDir: string;
  private current: LaunchedProcess | null = null;

  constructor(
    readonly port: number,
    private readonly program: ServerProgram,
  ) {
    this.storeDir = mkdtempSync(join(tmpdir(), `assent-${program.name}-`));
  }

  get pid(): number | undefined {
    return this.current?.child.pid;
  }

  /** Starts it, after `kill` again on the same port and data, and waits until it answers. */
  async restart(): Promise<void> {
    const { name, path, options, greeting } = this.program;
    if (path === null) throw new Error(`${name} is not installed`);
    this.current = new LaunchedProcess(path, options(this.port, this.storeDir), { name, stdio: ['ignore', 'ignore', 'ignore'] });
    const [said, answered] = greeting;
    await this.current.until(async () => (await this.ask(said)).startsWith(answered));
  }

  /** Sends a signal; after SIGKILL or SIGTERM waits until the server is gone. The data stay. */
  async kill(signal: NodeJS.Signals = 'SIGKILL'): Promise<void> {
    await this.current?.kill(signal);
  }

  /** Throws away its data, after `kill`: a lost disk. */
  wipe(): void {
    rmSync(this.storeDir, { recursive: true, force: true });
  }

  /** Ends the server and removes its data. */
  async stop(): Promise<void> {
    // A stopped process does not notice SIGTERM.
    await this.kill('SIGKILL');
    this.wipe();
  }

  /** Sends a line on a new connection, and returns the first line that comes back; an empty one if there is none. */
  protected ask(line: string): Promise<string> {
    return new Promise((resolve) => {
      const socket = connect({ host: '127.0.0.1', port: this.port }, () => line !== '' && socket.write(`${line}\r\n`));
      socket.setTimeout(ANSWERS_WITHIN_MS, () => socket.destroy());
      socket.once('data', (chunk) => {
        resolve(chunk.toString('latin1').split('\r\n')[0] ?? '');
        socket.destroy();
      });
      socket.once('error', () => socket.destroy());
      socket.once('close', () => resolve(''));
    });
  }
}
