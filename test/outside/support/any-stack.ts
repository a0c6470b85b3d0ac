/** Runs a service of `test/outside/any-stack` in a project that has installed the package, and has no TypeORM. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { postgres } from '../../support/databases.js';
import { freePortsInARow, isFree } from '../../support/ports.js';
import { administer } from '../../support/postgres-client.js';
import { until } from '../../support/until.js';
import { COMMAND_WITHIN_MS, runCommand } from './command.js';

const PACKAGES = {
  standalone: ['pg', '@types/pg', '@types/node'],
  nest: ['pg', '@types/pg', '@types/node', '@nestjs/common', '@nestjs/core', '@nestjs/platform-express', 'reflect-metadata', 'rxjs'],
};

const TYPESCRIPT_6 = resolve('node_modules/typescript/bin/tsc');
const KEY = `whsec_${Buffer.alloc(32, 9).toString('base64')}`;

/** The version that this repository has locked, which protects the test from new releases. */
function locked(name: string): string {
  return `${name}@${(JSON.parse(readFileSync(join('node_modules', name, 'package.json'), 'utf8')) as { version: string }).version}`;
}

async function compile(folder: string, service: keyof typeof PACKAGES, tsc: string): Promise<void> {
  const install = ['install', '--allow-git=all', '--ignore-scripts', '--prefer-offline', '--no-audit', '--no-fund'];
  await runCommand('npm', [...install, ...PACKAGES[service].map(locked)], { cwd: folder });
  const absent = service === 'nest' ? ['typeorm'] : ['typeorm', '@nestjs'];
  expect(readdirSync(join(folder, 'node_modules')).filter((name) => absent.includes(name))).toEqual([]);
  cpSync('test/outside/any-stack', join(folder, 'src'), { recursive: true });
  writeFileSync(join(folder, 'src/package.json'), '{ "type": "module" }');
  const options = '--module nodenext --target es2023 --strict --skipLibCheck false --experimentalDecorators --types node'.split(' ');
  await runCommand(process.execPath, [tsc, ...options, `src/${service}.ts`], { cwd: folder });
}

/** Expects that the service type-checks with `skipLibCheck: false`, and that one saga commits and one is compensated. */
export async function expectSagasToRun(folder: string, service: keyof typeof PACKAGES, tsc = TYPESCRIPT_6): Promise<void> {
  await compile(folder, service, tsc);
  const assent = join(folder, 'node_modules/.bin/assent');
  const { url, drop } = await postgres.createDatabase();
  await administer(url, `${await runCommand(assent, ['schema', 'postgres'])} CREATE TABLE stock AS SELECT 7 AS available`);
  const port = await freePortsInARow(2);
  const settings = {
    ASSENT_MODE: 'development',
    ASSENT_HTTP_PORT: String(port + 1),
    ASSENT_PARTICIPANTS: `shop=http://localhost:${port}`,
    ASSENT_PARTICIPANT_KEYS: `shop=${KEY}`,
  };
  const coordinator = spawn(assent, ['start'], { cwd: folder, env: { ...process.env, ...settings }, stdio: 'ignore' });
  const ended = once(coordinator, 'exit');
  try {
    await until('the coordinator listens', async () => coordinator.exitCode !== null || !(await isFree(port + 1)), {
      withinMs: COMMAND_WITHIN_MS,
    });
    await until('the coordinator is ready', async () => (await fetch(`http://localhost:${port + 1}/health/ready`)).ok);
    const env = { ...process.env, PORT: String(port), ASSENT_URL: `http://localhost:${port + 1}`, DATABASE_URL: url, SHOP_KEY: KEY };
    expect(await runCommand(process.execPath, [`src/${service}.js`], { cwd: folder, env })).toContain('committed and aborted, 3 left');
  } finally {
    coordinator.kill('SIGKILL');
    await ended;
    await drop();
  }
}
