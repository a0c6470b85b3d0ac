/** Installs the clients of Kafka and RabbitMQ in test/brokers, for the system tests, the fault campaign and the benchmark. */
import { spawnSync } from 'node:child_process';
import { copyFileSync, existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { root } from './root.mjs';
import { giveUp, say } from './say.mjs';

/** Exits with a message if the installation fails. */
export function provideBrokerClients(name) {
  const cwd = join(root, 'test/brokers');
  const [wanted, installed] = [join(cwd, 'package-lock.json'), join(cwd, 'node_modules/.assent-installed')];
  if (existsSync(installed) && readFileSync(installed).equals(readFileSync(wanted))) return;
  say(name, 'installing the clients of Kafka and RabbitMQ in test/brokers (first start only)');
  const { status, stderr } = spawnSync('npm ci --no-audit --no-fund --loglevel=error', { cwd, encoding: 'utf8', shell: true });
  if (status !== 0) giveUp(name, `"npm ci" failed in test/brokers:\n${stderr}`);
  copyFileSync(wanted, installed);
}
