/** Starts `assent dev` and the three services as processes on free ports, as you would in four terminals. */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { type AddressInfo, connect, createServer } from 'node:net';
import { dirname, join } from 'node:path';
import { HOST } from '../shared/settings.js';
import { type Databases, SERVICES } from './databases.js';
import { until } from './until.js';

/** A service connects to `assent dev` by itself only without the settings for production, which your shell may have. */
const DEVELOPMENT = { NODE_ENV: 'development', ASSENT_KEY: undefined, SIGNING_KEY: undefined, BRANCH_PORT: undefined };

export interface Urls {
  readonly shop: string;
  readonly assent: string;
  readonly webhook: string;
}

export class Processes {
  private readonly children: ChildProcess[] = [];

  /** The coordinator keeps its state in `folder`. */
  constructor(private readonly folder: string) {}

  /** The services also get this process's variables. `PAYMENT_PORT` fixes the port that receives the webhooks. */
  async start(databases: Databases): Promise<Urls> {
    const ports = await freePorts(['assent', 'messages', ...SERVICES]);
    ports.payment = process.env.PAYMENT_PORT ?? ports.payment;
    const urls = {
      shop: `http://${HOST}:${ports.order}`,
      assent: `http://${HOST}:${ports.assent}`,
      webhook: `http://${HOST}:${ports.payment}/stripe/webhook`,
    };

    const coordinator = this.spawn([assentCommand(), 'dev', '--port', ports.assent], 'ignore');
    await untilReady('assent dev', coordinator, async () => (await fetch(`${urls.assent}/health/ready`)).ok);

    const starts = SERVICES.map((name) => {
      const service = this.spawn([join(import.meta.dirname, '..', name, 'main.js')], 'inherit', {
        ASSENT_URL: urls.assent,
        THANKS_URL: urls.shop,
        PORT: ports[name],
        MESSAGE_PORT: ports.messages,
        DATABASE: databases.locationOf(name),
      });
      return untilReady(`the ${name} service`, service, () => isListening(ports[name]));
    });
    await Promise.all(starts);
    return urls;
  }

  async stop(): Promise<void> {
    const running = this.children.filter((child) => child.kill());
    await Promise.all(running.map((child) => once(child, 'exit')));
  }

  private spawn(args: string[], output: 'inherit' | 'ignore', variables = {}): ChildProcess {
    const env = { ...process.env, ...DEVELOPMENT, ...variables };
    const child = spawn(process.execPath, args, { cwd: this.folder, env, stdio: ['ignore', output, 'inherit'] });
    this.children.push(child);
    return child;
  }
}

/** The file that `npx assent` runs. In the repository, where the package is not installed, a variable names it. */
function assentCommand(): string {
  if (process.env.COORDINATOR_COMMAND) return process.env.COORDINATOR_COMMAND;
  const manifest = createRequire(import.meta.url).resolve('assent/package.json');
  const { bin } = JSON.parse(readFileSync(manifest, 'utf8')) as { bin: { assent: string } };
  return join(dirname(manifest), bin.assent);
}

async function freePorts<Name extends string>(names: Name[]): Promise<Record<Name, string>> {
  const servers = names.map(() => createServer().listen(0, HOST));
  await Promise.all(servers.map((server) => once(server, 'listening')));
  const entries = servers.map((server, index) => [names[index], String((server.address() as AddressInfo).port)]);
  await Promise.all(servers.map((server) => once(server.close(), 'close')));
  return Object.fromEntries(entries) as Record<Name, string>;
}

async function isListening(port: string): Promise<boolean> {
  const socket = connect(Number(port), HOST);
  await once(socket, 'connect');
  socket.destroy();
  return true;
}

function untilReady(name: string, child: ChildProcess, isReady: () => Promise<boolean>): Promise<void> {
  return until(`${name} is ready`, () => {
    if (child.exitCode !== null || child.signalCode !== null) throw new Error(`The process of ${name} has ended.`);
    return isReady().catch(() => false);
  });
}
