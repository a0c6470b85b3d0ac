/** One process of the stack: started from the build, killed and started again as a scenario demands. Its output goes to a file. */
import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readFileSync } from 'node:fs';
import { connect } from 'node:net';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { AppProcess } from '../../../support/app-process.js';
import { comesTrue, until } from '../../../support/until.js';
import { lossAlarms } from './loss-alarms.js';

const dist = fileURLToPath(new URL('../../../..', import.meta.url));

export interface ServiceOptions {
  /** Its name, and its folder in `apps`. */
  readonly app: string;
  /** Names its log file. */
  readonly label: string;
  readonly home: string;
  readonly env: Readonly<Record<string, string>>;
  readonly baseUrl: string;
  readonly readyPath: string;
  /** Its main file in the build, if it is none of the apps. */
  readonly entry?: string;
  /** The folder of another build; by default this one's. */
  readonly build?: string;
  /** Words before the command, for a process that lives somewhere else. */
  readonly commandPrefix?: readonly string[];
}

export class ServiceProcess {
  private current: AppProcess | null = null;

  constructor(private options: ServiceOptions) {}

  get baseUrl(): string {
    return this.options.baseUrl;
  }

  get port(): number {
    return Number(new URL(this.options.baseUrl).port);
  }

  get pid(): number | undefined {
    return this.current?.child.pid;
  }

  get logFile(): string {
    return join(this.options.home, `${this.options.label}.log`);
  }

  /** Starts the process with its environment, and `more` on top, and waits until it is ready. */
  async start(more: Readonly<Record<string, string>> = {}): Promise<void> {
    this.startCall(more);
    await this.untilReady();
  }

  /** Stops the process in order, and starts it from the `dist` of another build. `undefined` stands for this build. */
  async deploy(build: string | undefined): Promise<void> {
    await this.stop();
    this.options = { ...this.options, build };
    await this.start();
  }

  /** Starts the process without waiting for it. */
  startCall(more: Readonly<Record<string, string>> = {}): void {
    const { app, home, env, readyPath, build = dist, entry = `apps/${app}/src/main.js`, commandPrefix = [] } = this.options;
    this.current = new AppProcess({
      name: app,
      main: join(build, entry),
      url: this.baseUrl,
      readyPath,
      command: [...commandPrefix, process.execPath, '--enable-source-maps'],
      logFile: this.logFile,
      cwd: home,
      env: { ...process.env, ...env, ...more },
    });
    lossAlarms.read(this.logFile);
    void this.current.ended.then(() => lossAlarms.read(this.logFile));
  }

  /** How the process has ended, with the end of its log; `null` if it is running. */
  get end(): string | null {
    if (this.isRunning) return null;
    const { exitCode, signalCode } = this.current?.child ?? {};
    return `${this.options.app} ended with ${exitCode ?? signalCode}: ${this.current?.lastOutput}`;
  }

  async untilReady(): Promise<void> {
    if (this.current === null) throw new Error(`${this.options.app} has not been started`);
    await this.current.ready();
  }

  /** As a power cut would: no handler runs. Returns when the process is gone. */
  async killHard(): Promise<void> {
    await this.current?.kill();
  }

  /** True from the start of the process until its end, stopped or not. */
  get isRunning(): boolean {
    return this.current?.isRunning ?? false;
  }

  /** Resolves once the process has ended by itself, or after `withinMs`. Returns whether it has. */
  async endsWithin(withinMs: number): Promise<boolean> {
    if (this.current === null) return true;
    const patience = new Promise<void>((resolve) => {
      const timer = setTimeout(resolve, withinMs);
      void this.current?.ended.then(() => clearTimeout(timer));
    });
    await Promise.race([this.current?.ended, patience]);
    return !this.isRunning;
  }

  /** Resolves once the process has been stopped by a signal (its own, or another's), or after `withinMs`. Returns whether it is. */
  isStoppedWithin(withinMs: number): Promise<boolean> {
    return comesTrue(() => this.isStopped(), { everyMs: 10, withinMs });
  }

  pause(): void {
    this.current?.child.kill('SIGSTOP');
  }

  resume(): void {
    this.current?.child.kill('SIGCONT');
  }

  /** As the kernel sees it: state T of `/proc`, or of `ps` where there is none. */
  private isStopped(): boolean {
    if (!this.isRunning) return false;
    const pid = String(this.current?.child.pid);
    const state = existsSync('/proc/self/stat')
      ? readFileSync(`/proc/${pid}/stat`, 'latin1').replace(/^.*\) /, '')
      : execFileSync('ps', ['-o', 'state=', '-p', pid], { encoding: 'latin1' });
    return state.startsWith('T');
  }

  /** SIGTERM, and after 30 s SIGKILL. Returns the exit code, or null after a kill. */
  async stop(): Promise<number | null> {
    await this.current?.stop();
    return this.current?.child.exitCode ?? null;
  }
}

/** A service without a route for its readiness. */
export class TcpProcess extends ServiceProcess {
  override untilReady(): Promise<void> {
    return until(`${this.baseUrl} accepts connections`, async () => {
      if (this.end !== null) throw new Error(this.end);
      const socket = connect(this.port, '127.0.0.1');
      const isOpen = await once(socket, 'connect').then(Boolean, () => false);
      socket.destroy();
      return isOpen;
    });
  }
}
