/**
 * Starts a child process, waits until it is ready, keeps its output and stops it. The demo, the tests and their tools start all their
 * long-running programs this way. Jest's global set-up imports this file by its path, so it may import only Node's own modules.
 */
import { type ChildProcess, type IOType, type SpawnOptions, spawn } from 'node:child_process';
import { appendFileSync, closeSync, openSync, readFileSync } from 'node:fs';
import { setTimeout as pause } from 'node:timers/promises';

export interface LaunchOptions extends Pick<SpawnOptions, 'cwd' | 'env' | 'uid' | 'gid' | 'detached'> {
  /** What error messages call the process. */
  readonly name: string;
  /** As for `spawn`, and `log` appends to `logFile`. By default, both outputs go to `logFile` if there is one, or else to pipes. */
  readonly stdio?: readonly (IOType | 'ipc' | 'log')[];
  readonly logFile?: string;
  /** Called if this process exits before the child. By default, the child is killed. */
  readonly atParentExit?: (child: ChildProcess) => void;
}

/** The exit code of a process, or the signal that ended it. */
export type ProcessEnd = number | NodeJS.Signals;

/** A process has ended, or its time was up, before it was ready. */
export class NotReadyError extends Error {
  override readonly name = 'NotReadyError';
  /** The problem alone, such as `ended before it was ready`. */
  readonly problem: string;

  constructor(name: string, problem: string, details: string) {
    super(`${name} ${problem}: ${details}`);
    this.problem = problem;
  }
}

/** Recovery of a database after a kill takes long on a busy machine. */
const READY_WITHIN_MS = 300_000;
/** Longer than the drain of a coordinator. */
const KILL_AFTER_MS = 30_000;
const POLL_INTERVAL_MS = 25;
const ANSWER_WITHIN_MS = 5_000;
/** At least this much of the end of each piped output is kept. */
const KEPT_CHARS = 4_000_000;
/** An error message quotes this much, because the log's folder is often gone when somebody reads the message. */
const QUOTED_CHARS = 2_000;

export class LaunchedProcess {
  readonly child: ChildProcess;
  /** Resolves when the process has ended and all of its output has arrived, also if it could not be started. */
  readonly ended: Promise<ProcessEnd>;
  /** What it has written to pipes: to each of them, and to both in the order of arrival. */
  stdout = '';
  stderr = '';
  output = '';
  private end: ProcessEnd | null = null;
  private readonly options: LaunchOptions;

  /** Starts the program, and does not wait for it. */
  constructor(program: string, args: readonly string[], options: LaunchOptions) {
    const { logFile, atParentExit = (child) => child.kill('SIGKILL') } = options;
    this.options = options;
    this.child = spawnWithLog(program, args, options);
    this.child.stdout?.setEncoding('utf8').on('data', (text: string) => this.keep('stdout', text));
    this.child.stderr?.setEncoding('utf8').on('data', (text: string) => this.keep('stderr', text));
    this.child.on('error', (error) => {
      if (logFile === undefined) this.keep('stderr', `${String(error)}\n`);
      else appendFileSync(logFile, `${String(error)}\n`);
    });
    const onExit = () => atParentExit(this.child);
    process.once('exit', onExit);
    this.ended = new Promise((resolve) => {
      this.child.once('close', (code, signal) => {
        process.removeListener('exit', onExit);
        this.end = code ?? signal ?? 1;
        resolve(this.end);
      });
    });
  }

  /** True until the process ends, also while SIGSTOP has paused it. */
  get isRunning(): boolean {
    return this.child.exitCode === null && this.child.signalCode === null;
  }

  /** The end of its piped output, or else of its log. */
  get lastOutput(): string {
    const { logFile } = this.options;
    const text = this.output !== '' || logFile === undefined ? this.output : readFileSync(logFile, 'utf8');
    return text.trim().slice(-QUOTED_CHARS) || 'no output';
  }

  /** Waits until `isReady` returns true; an error from it means "not yet". Throws `NotReadyError` if the process ends or the time is up. */
  async until(isReady: () => boolean | Promise<boolean>, withinMs = READY_WITHIN_MS): Promise<void> {
    const { name } = this.options;
    const deadlineMs = performance.now() + withinMs;
    let lastFailure = '';
    for (;;) {
      if (this.end !== null) throw new NotReadyError(name, 'ended before it was ready', `${this.lastOutput} (exit ${this.end})`);
      try {
        if (await isReady()) return;
      } catch (error) {
        lastFailure = ` (${String(error)})`;
      }
      if (performance.now() > deadlineMs)
        throw new NotReadyError(name, `was not ready within ${withinMs / 1_000} s`, `${this.lastOutput}${lastFailure}`);
      await pause(POLL_INTERVAL_MS);
    }
  }

  /** Waits until a GET request to `url` succeeds. */
  untilOk(url: string, withinMs?: number): Promise<void> {
    return this.until(async () => {
      const response = await fetch(url, { signal: AbortSignal.timeout(ANSWER_WITHIN_MS) });
      await response.arrayBuffer();
      return response.ok;
    }, withinMs);
  }

  /** Sends the signal, and SIGKILL if the process is still there after `killAfterMs`. Waits until it has ended. */
  async stop(signal: NodeJS.Signals = 'SIGTERM', killAfterMs = KILL_AFTER_MS): Promise<ProcessEnd> {
    this.child.kill(signal);
    // A paused process does not notice other signals. Windows cannot pause one, and Node throws there for this signal.
    if (process.platform !== 'win32') this.child.kill('SIGCONT');
    const overdue = setTimeout(() => this.child.kill('SIGKILL'), killAfterMs);
    const end = await this.ended;
    clearTimeout(overdue);
    return end;
  }

  signal(signal: NodeJS.Signals): void {
    this.child.kill(signal);
  }

  /** Sends a signal, and after SIGKILL or SIGTERM waits until the process has ended. */
  async kill(signal: NodeJS.Signals = 'SIGKILL'): Promise<void> {
    this.child.kill(signal);
    if (signal === 'SIGKILL' || signal === 'SIGTERM') await this.ended;
  }

  private keep(stream: 'stdout' | 'stderr', text: string): void {
    for (const kept of [stream, 'output'] as const) {
      this[kept] += text;
      if (this[kept].length > 2 * KEPT_CHARS) this[kept] = this[kept].slice(-KEPT_CHARS);
    }
  }
}

function spawnWithLog(
  program: string,
  args: readonly string[],
  { cwd, env, uid, gid, detached, stdio, logFile }: LaunchOptions,
): ChildProcess {
  const log = logFile === undefined ? 'pipe' : openSync(logFile, 'a');
  const streams = (stdio ?? ['ignore', 'log', 'log']).map((stream) => (stream === 'log' ? log : stream));
  try {
    return spawn(program, args, { cwd, env, uid, gid, detached, stdio: streams });
  } finally {
    if (log !== 'pipe') closeSync(log);
  }
}
