/** Starts the processes a benchmark is made of, and stops them whatever happens. */
import type { ChildProcess } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { LaunchedProcess } from '../../../libs/runtime/src/processes/index.js';
import { AppProcess, coordinatorVariables } from '../../support/app-process.js';
import { freePort } from '../../support/ports.js';
import type { Behaviour, Traffic } from './scripted-participant.js';

export const dist = fileURLToPath(new URL('../../..', import.meta.url));

/** The program and the options with which a Node process starts. */
export type NodeCommand = readonly [program: string, ...options: string[]];

/** The benchmark's own source maps would cost the measured processes memory and time. */
const OWN_NODE: NodeCommand = [process.execPath];

export interface Running {
  readonly baseUrl: string;
  readonly process: ChildProcess;
  stop(): Promise<void>;
}

export interface NoOpParticipant extends Running {
  /** Calls since its start. */
  calls(): Promise<number>;
}

export interface ScriptedParticipant extends Running {
  /** Returns when it holds; counts begin again. */
  behave(behaviour: Behaviour): Promise<void>;
  traffic(): Promise<Traffic>;
}

export interface CoordinatorOptions {
  /** Default: one of its own. */
  readonly nodeName?: string;
  /** Where its CPU profile is written when it ends; default: none is taken. */
  readonly profileFolder?: string | null;
  /** The folder `dist` to run; default: this one. */
  readonly build?: string | undefined;
  /** Default: that of the benchmark. */
  readonly node?: NodeCommand | undefined;
  /** What it is told beside. */
  readonly env?: Readonly<Record<string, string>>;
}

export interface App extends Pick<CoordinatorOptions, 'build' | 'node'> {
  readonly name: 'coordinator' | 'order' | 'inventory' | 'payment';
  readonly env: Readonly<Record<string, string>>;
  readonly port: number;
  readonly readyPath: string;
  /** Its working directory; its log is there. */
  readonly home: string;
  /** Options of Node. */
  readonly nodeOptions?: readonly string[];
}

/** Starts the no-op participant and waits until it listens. */
export async function startNoOpParticipant(): Promise<NoOpParticipant> {
  const running = await startProgram('no-op-participant');
  return { ...running, calls: async () => ((await ask(running.process, 'calls')) as { calls: number }).calls };
}

/** Starts a participant that does what it is told, and waits until it listens. */
export async function startScriptedParticipant(): Promise<ScriptedParticipant> {
  const running = await startProgram('scripted-participant');
  return {
    ...running,
    async behave(behaviour) {
      await ask(running.process, behaviour);
    },
    traffic: async () => (await ask(running.process, 'traffic')) as Traffic,
  };
}

/** Starts a coordinator from the build, in its shipped configuration but for what is given, and waits until it is ready (at most five minutes). */
export async function startCoordinator(
  databaseUrl: string,
  participants: Readonly<Record<string, string>>,
  options: CoordinatorOptions = {},
): Promise<Running> {
  const port = await freePort();
  const home = mkdtempSync(join(tmpdir(), 'assent-bench-'));
  const env = {
    ...coordinatorVariables({ name: options.nodeName ?? `bench-${port}`, port, databaseUrl, home, participants }),
    ...options.env,
  };
  const { profileFolder = null, build, node } = options;
  const nodeOptions = profileFolder === null ? [] : ['--cpu-prof', `--cpu-prof-dir=${profileFolder}`];
  const running = await startApp({ name: 'coordinator', env, port, readyPath: '/health/ready', home, nodeOptions, build, node });
  return {
    ...running,
    async stop() {
      await running.stop();
      rmSync(home, { recursive: true, force: true });
    },
  };
}

/** Starts an app from the build and waits until it is ready (at most five minutes). Throws an Error that ends with the end of its log. */
export async function startApp({
  name,
  env,
  port,
  readyPath,
  home,
  nodeOptions = [],
  build = dist,
  node = OWN_NODE,
}: App): Promise<Running> {
  const app = new AppProcess({
    name,
    main: join(build, `apps/${name}/src/main.js`),
    url: `http://127.0.0.1:${port}`,
    readyPath,
    command: [...node, ...nodeOptions],
    logFile: join(home, `${name}.log`),
    stdio: ['ignore', 'log', 'log', 'ipc'],
    cwd: home,
    env: { ...process.env, ...env },
  });
  await app.ready();
  return { baseUrl: app.url, process: app.child, stop: async () => void (await app.stop()) };
}

/** A program that answers one question at a time. */
export interface Asked {
  readonly pid: number | undefined;
  readonly firstMessage: unknown;
  ask(question: object): Promise<unknown>;
  stop(): Promise<void>;
}

/** Starts a program of the benchmark, and waits for its first message. */
export async function startAsked(program: string, args: readonly string[], build = dist, node = OWN_NODE): Promise<Asked> {
  const { child, stop } = forkProgram(program, args, build, node);
  return { pid: child.pid, firstMessage: await answerOf(child), ask: (question) => ask(child, question), stop };
}

/** Starts a program of the benchmark, and waits until it listens. */
export async function startProgram(
  program: string,
  argumentsAt: (port: string) => readonly string[] = (port) => [port],
  build = dist,
): Promise<Running> {
  const port = await freePort();
  const { child, stop } = forkProgram(program, argumentsAt(String(port)), build);
  await answerOf(child);
  return { baseUrl: `http://127.0.0.1:${port}`, process: child, stop };
}

function forkProgram(name: string, args: readonly string[], build: string, node = OWN_NODE) {
  const command = [...node.slice(1), join(build, `test/bench/src/${name}.js`), ...args];
  const program = new LaunchedProcess(node[0], command, { name, stdio: ['inherit', 'inherit', 'inherit', 'ipc'] });
  return { child: program.child, stop: () => program.kill() };
}

/** One question at a time: the next message is the answer. */
async function ask(child: ChildProcess, question: object | 'traffic' | 'calls'): Promise<unknown> {
  const answer = answerOf(child);
  child.send(question);
  return answer;
}

function answerOf(child: ChildProcess): Promise<unknown> {
  return new Promise((resolve, reject) => {
    const ended = () => reject(new Error('the participant has ended'));
    child.once('exit', ended);
    child.once('message', (message) => {
      child.removeListener('exit', ended);
      resolve(message);
    });
  });
}
