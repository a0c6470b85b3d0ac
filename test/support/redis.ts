/** A private Redis for tests and the lab. It saves its data only when it is told to. */
import { mkdirSync } from 'node:fs';
import { freePort } from './ports.js';
import { PrivateProcess, type ServerProgram } from './private-process.js';
import { findProgram } from './programs.js';

const program = (): ServerProgram => ({
  name: 'redis',
  path: findProgram('redis-server'),
  greeting: ['PING', '+PONG'],
  options(port, storeDir) {
    mkdirSync(storeDir, { recursive: true });
    return ['--port', String(port), '--bind', '127.0.0.1', '--dir', storeDir, '--save', '', '--appendonly', 'no'];
  },
});

export class RedisServer extends PrivateProcess {
  /** `redis://127.0.0.1:port`. */
  readonly url = `redis://127.0.0.1:${this.port}`;

  /** Writes the data to disk, with which it comes back after `kill`. */
  async save(): Promise<void> {
    const answer = await this.ask('SAVE');
    if (answer !== '+OK') throw new Error(`Redis answered ${answer}`);
  }
}

/** True when this machine can run a private Redis. */
export function redisIsInstalled(): boolean {
  return program().path !== null;
}

/** Starts a server and waits until it answers. Throws when Redis is not installed or does not come up. */
export async function startRedis(): Promise<RedisServer> {
  const server = new RedisServer(await freePort(), program());
  await server.restart();
  return server;
}
