/** Starts `mongod`, `assent dev` and the two services as processes on free ports, as you would in four terminals. */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { type AddressInfo, connect, createServer } from 'node:net';
import { dirname, join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import mongoose from 'mongoose';
import { HOST } from '../shared/modules.js';

const READY_WITHIN_MS = 180_000;
/** A service connects to `assent dev` by itself only without the settings for production, which your shell may have. */
const DEVELOPMENT = { NODE_ENV: 'development', ASSENT_KEY: undefined, SIGNING_KEY: undefined };

export class Processes {
  private readonly children: ChildProcess[] = [];

  /** The server and the coordinator keep their state in `folder`. */
  constructor(private readonly folder: string) {}

  /** Starts a replica set of one member, and returns its URL. */
  async startMongo(): Promise<string> {
    const [port, data] = [await freePort(), join(this.folder, 'data')];
    mkdirSync(data);
    const options = ['--replSet', 'rs0', '--dbpath', data, '--bind_ip', HOST, '--port', port];
    const server = this.spawn(process.env.MONGOD || 'mongod', options, 'ignore');
    await untilReady('mongod', server, () => isListening(port));
    const url = `mongodb://${HOST}:${port}/?directConnection=true`;
    const client = new mongoose.mongo.MongoClient(url);
    const admin = client.db('admin');
    await admin.command({ replSetInitiate: {} });
    await untilReady('The replica set', server, async () => (await admin.command({ hello: 1 })).isWritablePrimary);
    await client.close();
    return url;
  }

  async startShop(mongoUrl: string): Promise<{ shopUrl: string; assentUrl: string }> {
    const assentPort = await freePort();
    const assentUrl = `http://${HOST}:${assentPort}`;
    const coordinator = this.spawn(process.execPath, [assentCommand(), 'dev', '--port', assentPort], 'ignore');
    await untilReady('assent dev', coordinator, async () => (await fetch(`${assentUrl}/health/ready`)).ok);
    const start = async (name: string) => {
      const variables = { ASSENT_URL: assentUrl, MONGODB_URL: mongoUrl, PORT: await freePort() };
      const service = this.spawn(process.execPath, [join(import.meta.dirname, '..', name, 'main.js')], 'inherit', variables);
      await untilReady(`The ${name} service`, service, () => isListening(variables.PORT));
      return `http://${HOST}:${variables.PORT}`;
    };
    await start('inventory');
    return { shopUrl: await start('order'), assentUrl };
  }

  /** The services stop before their database. */
  async stop(): Promise<void> {
    for (const child of this.children.splice(0).reverse()) if (child.kill()) await once(child, 'exit');
  }

  private spawn(program: string, args: string[], output: 'inherit' | 'ignore', variables = {}): ChildProcess {
    const env = { ...process.env, ...DEVELOPMENT, ...variables };
    const child = spawn(program, args, { cwd: this.folder, env, stdio: ['ignore', output, 'inherit'] });
    child.on('error', ({ message }) => console.error(`${message}. Install MongoDB, or set MONGODB_URL.`));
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

async function freePort(): Promise<string> {
  const server = createServer().listen(0, HOST);
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  await once(server.close(), 'close');
  return String(port);
}

async function isListening(port: string): Promise<boolean> {
  const socket = connect(Number(port), HOST);
  await once(socket, 'connect');
  socket.destroy();
  return true;
}

async function untilReady(name: string, child: ChildProcess, isReady: () => Promise<boolean>): Promise<void> {
  const deadlineMs = Date.now() + READY_WITHIN_MS;
  while (!(await isReady().catch(() => false))) {
    const hasEnded = child.exitCode !== null || child.signalCode !== null;
    if (hasEnded || Date.now() > deadlineMs) throw new Error(`${name} has not started.`);
    await pause(100);
  }
}
