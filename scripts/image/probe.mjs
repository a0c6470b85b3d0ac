/**
 * Runs inside an image, as its user: starts each program that the arguments name on SQLite, waits until it is ready, and stops it. The text of
 * this file is passed to `node --eval`, so it may import only Node's own modules.
 */
import { spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { setTimeout as pause } from 'node:timers/promises';

const ENDED_WITHIN_MS = 300_000;
const POLL_INTERVAL_MS = 250;

/** Buildah can share the network of its host, on which the default ports may belong to other programs. */
async function listen() {
  const server = createServer((_request, response) => response.writeHead(503).end());
  await once(server.listen(0, '127.0.0.1').unref(), 'listening');
  return { server, port: server.address().port };
}

async function settingsOf(name, port) {
  if (name === 'coordinator') return { command: ['assent'], path: '/health/ready', variables: { ASSENT_HTTP_PORT: port } };
  const prefix = name.toUpperCase();
  const variables = { [`${prefix}_HTTP_PORT`]: port, [`${prefix}_KEY`]: `whsec_${randomBytes(32).toString('base64')}` };
  if (name === 'order' || name === 'shipping') variables[`${prefix}_COORDINATOR_URL`] = `http://127.0.0.1:${(await listen()).port}`;
  return { command: ['node', `dist/apps/${name}/src/main.js`], path: '/health', variables };
}

for (const name of process.argv.slice(1)) {
  const { server, port } = await listen();
  const { command, path, variables } = await settingsOf(name, port);
  await once(server.close(), 'close');
  const env = { ...process.env, ...variables, ASSENT_SHUTDOWN_DELAY_MS: '0' };
  const child = spawn(command[0], command.slice(1), { env, stdio: 'inherit', timeout: ENDED_WITHIN_MS, killSignal: 'SIGKILL' });
  const ended = once(child, 'exit');
  while (!(await fetch(`http://127.0.0.1:${port}${path}`).catch(() => null))?.ok) {
    if (child.exitCode !== null || child.signalCode !== null) throw new Error(`${name} ended before it was ready`);
    await pause(POLL_INTERVAL_MS);
  }
  child.kill('SIGTERM');
  const [code, signal] = await ended;
  if (code !== 0 && signal !== 'SIGTERM') throw new Error(`${name} ended with ${code ?? signal} after SIGTERM`);
  console.log(`${name} started and stopped as user ${process.getuid()}`);
}
