/** Private MongoDB servers and replica sets. They are set up with the driver that `test/mongodb` installs. */
import { once } from 'node:events';
import { mkdirSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { connect } from 'node:net';
import { join, resolve } from 'node:path';
import { freePort } from './ports.js';
import { PrivateProcess } from './private-process.js';
import { findProgram } from './programs.js';
import { until } from './until.js';

type Answer = Record<string, unknown>;

interface Client {
  db(name: string): { command(command: object): Promise<Answer> };
  close(): Promise<void>;
}

interface Model {
  create(values: object): Promise<unknown>;
  updateOne(filter: object, change: object, options?: object): Promise<{ readonly matchedCount: number }>;
  countDocuments(filter: object): Promise<number>;
}

/** What the benchmark and the fault scenario use of Mongoose, whose types the root does not install. */
export interface Mongoose {
  readonly Schema: new (paths: object) => object;
  createConnection(url: string): {
    model(name: string, schema: object, collection: string): Model;
    startSession(): Promise<object>;
    transaction(work: (session: object) => Promise<unknown>, options: object): Promise<unknown>;
    close(): Promise<void>;
  };
}

/** Another process passes this to `createRequire`. */
export const MONGOOSE_PROJECT = resolve('test/mongodb/package.json');

export interface MongoOptions {
  /** `mongod-7` is the oldest supported version. */
  readonly program?: 'mongod' | 'mongod-7';
  readonly members?: number;
  /** How far the server is from being a replica set. */
  readonly stage?: 'standalone' | 'uninitiated' | 'initiated';
  /** Makes the set require an account. `MongoSet.command` uses that of the administrator. */
  readonly hasAccounts?: boolean;
  readonly parameters?: Readonly<Record<string, number>>;
}

const SET = 'rs0';
const ADMINISTRATOR = 'administrator';

export function mongoIsInstalled(program: MongoOptions['program'] = 'mongod'): boolean {
  return findProgram(program) !== null;
}

/** Loads a package of `test/mongodb`, or of one of its folders. */
export function loadMongoPackage<Exports>(name: string, folder = '.'): Exports {
  return createRequire(resolve('test/mongodb', folder, 'package.json'))(name) as Exports;
}

export class MongoSet {
  private login = '';

  private constructor(readonly members: readonly PrivateProcess[]) {}

  static async start(options: MongoOptions = {}): Promise<MongoSet> {
    const members = [];
    for (let count = options.members ?? 1; count > 0; count -= 1) members.push(memberOn(await freePort(), options));
    const set = new MongoSet(members);
    try {
      await Promise.all(members.map((member) => member.restart()));
      if ((options.stage ?? 'initiated') === 'initiated') await set.initiate(options);
      return set;
    } catch (error) {
      await set.stop();
      throw error;
    }
  }

  /** `login` is `user:password@`. */
  urlOf(database: string, query = '', login = ''): string {
    const topology = this.members.length === 1 ? 'directConnection=true' : `replicaSet=${SET}`;
    return `mongodb://${login}${this.members.map(hostOf).join()}/${database}?${topology}${query && `&${query}`}`;
  }

  /** Sends a command to one member, on a connection of its own. */
  async command(command: object, member = this.members[0]!, database = 'admin'): Promise<Answer> {
    const { MongoClient } = loadMongoPackage<{ MongoClient: new (url: string) => Client }>('mongodb');
    const client = new MongoClient(`mongodb://${this.login}${hostOf(member)}/?directConnection=true&serverSelectionTimeoutMS=10000`);
    try {
      return await client.db(database).command(command);
    } finally {
      await client.close();
    }
  }

  /** Waits until one of the candidates is the primary. */
  async primary(candidates = this.members): Promise<PrivateProcess> {
    const isPrimary = async (member: PrivateProcess) => (await this.command({ hello: 1 }, member).catch(() => null))?.isWritablePrimary;
    let primary: PrivateProcess | undefined;
    await until('MongoDB has a primary', async () => {
      primary = candidates[(await Promise.all(candidates.map(isPrimary))).indexOf(true)];
      return primary !== undefined;
    });
    return primary!;
  }

  async stop(): Promise<void> {
    await Promise.all(this.members.map((member) => member.stop()));
  }

  private async initiate({ hasAccounts }: MongoOptions): Promise<void> {
    const members = this.members.map((member, _id) => ({ _id, host: hostOf(member) }));
    await this.command({
      replSetInitiate: { _id: SET, members, settings: { electionTimeoutMillis: 4_000, heartbeatIntervalMillis: 500 } },
    });
    const primary = await this.primary();
    if (hasAccounts !== true) return;
    await this.command({ createUser: ADMINISTRATOR, pwd: ADMINISTRATOR, roles: ['root'] }, primary);
    this.login = `${ADMINISTRATOR}:${ADMINISTRATOR}@`;
  }
}

/** The server speaks no text, and listens only when it is ready. */
class Member extends PrivateProcess {
  protected override ask(): Promise<string> {
    const socket = connect(this.port, '127.0.0.1');
    const answer = once(socket, 'connect').then(
      () => 'listening',
      () => '',
    );
    return answer.finally(() => socket.destroy());
  }
}

const hostOf = ({ port }: PrivateProcess) => `127.0.0.1:${port}`;

function memberOn(port: number, { program = 'mongod', stage, hasAccounts, parameters }: MongoOptions): PrivateProcess {
  const settings = { enableTestCommands: 1, diagnosticDataCollectionEnabled: false, ...parameters };
  return new Member(port, {
    name: 'mongod',
    path: findProgram(program),
    greeting: ['', 'listening'],
    options(_, storeDir) {
      mkdirSync(storeDir, { recursive: true });
      const keyFile = join(storeDir, 'members.key');
      if (hasAccounts) writeFileSync(keyFile, 'membersOfTheTestSet', { mode: 0o600 });
      return [
        ...['--port', String(port), '--bind_ip', '127.0.0.1', '--nounixsocket', '--dbpath', storeDir, '--wiredTigerCacheSizeGB', '0.25'],
        ...(stage === 'standalone' ? [] : ['--replSet', SET, '--oplogSize', '100']),
        ...(hasAccounts ? ['--keyFile', keyFile] : []),
        ...Object.entries(settings).flatMap(([name, value]) => ['--setParameter', `${name}=${value}`]),
      ];
    },
  });
}
