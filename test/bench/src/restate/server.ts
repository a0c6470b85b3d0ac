/**
 * A single Restate node with its default durability. It listens only on loopback, and its telemetry is off. When it starts, it still asks
 * GitHub for its latest version, for which it has no setting.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { freePort } from '../../../support/ports.js';
import type { Ground } from '../ground.js';
import { end, endWithThisProcess, startProgram } from '../processes.js';
import { until } from '../until.js';

const SERVER = `@restatedev/restate-server-${process.platform}-${process.arch}`;
const PACKAGES = [`${SERVER}@1.7.12`, '@restatedev/restate-sdk@1.17.2'];
const READY_WITHIN_MS = 60_000;

export const INLINE_PATH = '/sagas/inline';

/** Installs and starts Restate and its service. Returns the URL of its ingress, once an invocation has succeeded there. */
export async function startRestate(ground: Ground): Promise<string> {
  const cwd = ground.install(PACKAGES);
  const [fabric, admin, ingress] = [await freePort(), await freePort(), await freePort()];
  const listener = (port: number) => `bind-address = "127.0.0.1:${port}"\nadvertised-address = "http://127.0.0.1:${port}/"`;
  const common = [
    'disable-telemetry = true',
    'listen-mode = "tcp"',
    'bind-ip = "127.0.0.1"',
    'advertised-host = "127.0.0.1"',
    'log-filter = "error"',
  ];
  writeFileSync(
    join(cwd, 'restate.toml'),
    [...common, listener(fabric), '[admin]', listener(admin), '[ingress]', listener(ingress)].join('\n'),
  );
  // The environment is not passed on, because its variables would override the file.
  const server = spawn(join(cwd, 'node_modules', SERVER, 'bin/restate-server'), ['--config-file', 'restate.toml', '--no-logo'], {
    cwd,
    env: { DO_NOT_TRACK: '1' },
    stdio: ['ignore', 'inherit', 'inherit'],
  });
  await once(server, 'spawn');
  endWithThisProcess(server);
  ground.started({ stop: () => end(server, 'SIGKILL') });
  const { baseUrl: uri } = ground.started(await startProgram('restate/service', (port) => [cwd, port]));
  await until('Restate has registered the service', 200, READY_WITHIN_MS, () => accepts(admin, '/deployments', { uri }));
  await until('Restate runs the service', 200, READY_WITHIN_MS, () => accepts(ingress, INLINE_PATH, {}));
  return `http://127.0.0.1:${ingress}`;
}

async function accepts(port: number, path: string, body: object): Promise<boolean> {
  const request = { method: 'POST', headers: { 'content-type': 'application/json' }, body: JSON.stringify(body) };
  const signal = AbortSignal.timeout(READY_WITHIN_MS / 4);
  const response = await fetch(`http://127.0.0.1:${port}${path}`, { ...request, signal }).catch(() => null);
  await response?.text();
  return response?.ok === true;
}
