/** Runs one process of the demo: starts it, restarts it after a crash and stops it. Its output goes to a log file. */
import { mkdirSync, readFileSync, statSync, truncateSync } from 'node:fs';
import { dirname } from 'node:path';
import { fileURLToPath } from 'node:url';
import { LaunchedProcess, NotReadyError } from '@assent/runtime/processes';

interface ProcessOptions {
  readonly name: string;
  /** The path of the compiled `main.js`. */
  readonly entry: string;
  readonly args?: readonly string[];
  readonly env: Readonly<Record<string, string>>;
  readonly logFile: string;
  /** A URL that returns 200 once the process is ready. */
  readonly readyUrl: string;
  /** Set to `expected` if users crash the process on purpose. It is then restarted any number of times. */
  readonly crashes?: 'expected';
}

/** A process crashed too often or did not start; `message` is one line. */
export class ProcessFailedError extends Error {
  override readonly name = 'ProcessFailedError';
}

const READY_WITHIN_MS = 120_000;
const STOP_WITHIN_MS = 15_000;
/** The maximum number of restarts after crashes that the demo did not cause. More crashes indicate a real error. */
const MAX_RESTARTS = 3;

/** A log file above this size is truncated when its process starts. */
const LARGEST_LOG_BYTES = 50_000_000;

const lifeline = new URL('./lifeline.js', import.meta.url).href;

export class ManagedProcess {
  readonly name: string;
  private current: LaunchedProcess | null = null;
  private isReady = false;
  private crashCount = 0;
  /** The offset in the log file at which the output of the current process begins. */
  private logFrom = 0;
  /** False once the demo has killed or stopped the process, so that its exit is not treated as a crash. */
  private shouldRun = false;
  private giveUp: (error: ProcessFailedError) => void = () => undefined;

  constructor(private readonly options: ProcessOptions) {
    this.name = options.name;
  }

  /** Registers a callback that is called once if the process cannot be kept running. */
  onFailure(callback: (error: ProcessFailedError) => void): void {
    this.giveUp = callback;
  }

  /** Starts the process and waits until it is ready. Throws `ProcessFailedError` if it exits before, or is not ready within two minutes. */
  async start(): Promise<void> {
    this.shouldRun = true;
    try {
      await this.launch().untilOk(this.options.readyUrl, READY_WITHIN_MS);
    } catch (error) {
      throw error instanceof NotReadyError ? this.failure(error.problem) : error;
    }
    this.isReady = true;
  }

  /** Makes the process unresponsive for `ms` milliseconds. It still accepts connections. */
  hang(ms: number): void {
    this.current?.child.stdin?.write(`hang ${ms}\n`);
  }

  /** Kills the process without a chance to clean up (SIGKILL). It is not restarted until `start` is called. */
  async killHard(): Promise<void> {
    this.shouldRun = false;
    await this.current?.kill();
  }

  /** Stops the process with SIGTERM, and after 15 s with SIGKILL. */
  async stop(): Promise<void> {
    this.shouldRun = false;
    await this.current?.stop('SIGTERM', STOP_WITHIN_MS);
  }

  private launch(): LaunchedProcess {
    const { name, entry, args = [], env, logFile } = this.options;
    mkdirSync(dirname(logFile), { recursive: true });
    if (sizeOf(logFile) > LARGEST_LOG_BYTES) truncateSync(logFile);
    this.logFrom = sizeOf(logFile);
    const launched = new LaunchedProcess(process.execPath, ['--enable-source-maps', '--import', lifeline, entry, ...args], {
      name,
      logFile,
      // `lifeline.ts` stops the process when the pipe closes, which means that the demo has exited. With `detached`, Ctrl-C reaches only
      // the demo, which then stops the processes in the right order.
      stdio: ['pipe', 'log', 'log'],
      atParentExit: () => undefined,
      detached: true,
      // The shutdown delay exists for load balancers, and the demo has none.
      env: { ...process.env, ASSENT_SHUTDOWN_DELAY_MS: '0', ...env },
    });
    launched.child.stdin?.on('error', () => undefined);
    this.current = launched;
    void launched.ended.then(() => {
      const hasCrashed = this.shouldRun && this.isReady;
      this.isReady = false;
      if (hasCrashed) this.restart();
    });
    return launched;
  }

  private restart(): void {
    this.crashCount += 1;
    if (this.crashCount > MAX_RESTARTS && this.options.crashes !== 'expected') this.giveUp(this.failure(`ended ${this.crashCount} times`));
    else
      this.start().catch((error: unknown) => {
        if (this.shouldRun) this.giveUp(error instanceof ProcessFailedError ? error : this.failure(String(error)));
      });
  }

  private failure(what: string): ProcessFailedError {
    const { logFile } = this.options;
    return new ProcessFailedError(`${this.name} ${what}: ${lastError(logFile, this.logFrom)} (log: ${logFile})`);
  }
}

function sizeOf(file: string): number {
  return statSync(file, { throwIfNoEntry: false })?.size ?? 0;
}

/** The path of a built entry file of one of the programs in `apps/`. */
export function entryOf(app: string, file = 'main'): string {
  return fileURLToPath(new URL(`../../../${app}/src/${file}.js`, import.meta.url));
}

/** Matches the start of a fatal error message from the coordinator, a service or Node. */
const FATAL_ERROR = /^(?:assent coordinator: |\S+ cannot start: |\S*Error: )/;
const MAX_CHARACTERS = 300;

/** Returns the last fatal error logged after `fromByte`, or else the last line. Buffered log lines may follow the error. */
export function lastError(logFile: string, fromByte: number): string {
  const text = readFileSync(logFile).subarray(fromByte).toString('utf8');
  const lines = text.split('\n').filter((line) => line.trim() !== '');
  const error = lines.findLast((line) => FATAL_ERROR.test(line)) ?? lines.at(-1) ?? 'no output';
  return error.slice(0, MAX_CHARACTERS);
}
