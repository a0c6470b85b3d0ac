/** The process of the playground that `assent dev` starts, and its port. */
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { createServer } from 'node:net';
import { DELIBERATE_CRASH } from '../playground-crash.js';
import { STATE_FOLDER } from './command.js';

/**
 * Below the ephemeral ports. The playground listens only seconds after its port is chosen, and not at all while it restarts, and the system
 * could give an ephemeral port to another program in that time.
 */
const LOWEST = 11_000;
const COUNT = 9_000;
const MAX_TRIES = 100;

/** Returns a loopback port that is free now. */
export async function choosePlaygroundPort(): Promise<number> {
  for (let tries = 0; tries < MAX_TRIES; tries += 1) {
    const port = LOWEST + Math.floor(Math.random() * COUNT);
    const server = createServer().listen(port, '127.0.0.1');
    const isFree = await once(server, 'listening').catch(() => false);
    if (!isFree) continue;
    await once(server.close(), 'close');
    return port;
  }
  throw new Error(`The playground found no free port from ${LOWEST} to ${LOWEST + COUNT - 1}.`);
}

/** Starts the playground process and restarts it after a deliberate crash. It exits with this process and shares its standard error. */
export function keepPlayground(port: number): void {
  const child = fork(process.argv[1]!, ['playground', '--port', String(port), '--folder', STATE_FOLDER]);
  // After any other exit than a crash or a kill, a new process would fail again or is not wanted.
  child.once('exit', (code, signal) => (code === DELIBERATE_CRASH || signal === 'SIGKILL') && keepPlayground(port));
}
