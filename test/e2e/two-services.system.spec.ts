/**
 * Follows the steps in support/two-services.md: TCC over HTTP with API keys, a repair and Prometheus.
 * It compiles its files, and runs its commands in order, from this repository instead of an installed package.
 * Only the full matrix uses MySQL itself and starts Prometheus.
 */
import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { existsSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { basename, join, resolve } from 'node:path';
import { promisify } from 'node:util';
import mysql from 'mysql2/promise';
import ts from 'typescript';
import { programOf } from '../compat/promises.js';
import { describeOn, inMatrix, itAgainInMatrix, mariadb, mysqlServer, runsAllDatabases, type TestServer } from '../support/databases.js';
import { freePortsInARow, isFree } from '../support/ports.js';
import { findProgram } from '../support/programs.js';
import { until } from '../support/until.js';
import { cli } from './support/built.js';
import { testFolder } from './support/coordinators.js';

const PORTS_OF_PAGE = ['3000', '3001', '4100', '9091'];
/** The commands that keep running, with the ports on which they listen. */
const SERVERS = Object.entries({ 'npx assent start': '4100', 'node dist/shop': '3000', 'node dist/payment': '3001', prometheus: '9091' });
const NODE = `'${process.execPath}' --import '${resolve('test/e2e/support/typescript.mjs')}'`;
const prometheus = runsAllDatabases ? findProgram('prometheus') : null;

/** A slow machine may need more than the default five seconds. The order that gets stuck need not wait that long. */
const page = readFileSync('test/e2e/support/two-services.md', 'utf8')
  .replace(/(assent\.try\(\w+, \w+)\)/g, '$1, { timeoutMs: 45_000 })')
  .replace("wait: 'final'", "wait: 'final', timeoutMs: order.id === 'a3' ? 500 : 45_000");

interface Command {
  readonly text: string;
  /** The comments below the command, which quote parts of its output. */
  readonly expected: readonly string[];
}

/** The commands after the first block, which installs the packages. An indented line continues a command. */
function commandsOf(markdown: string): Command[] {
  const [, ...blocks] = [...markdown.matchAll(/^```sh\n([\s\S]*?)^```$/gm)].map(([, block]) => block);
  return [...blocks.join('').matchAll(/^([^#\s].*(?:\n .*)*)((?:\n# .*)*)/gm)].map(([, text = '', comments = '']) => ({
    text,
    expected: comments.split('\n# ').slice(1),
  }));
}

/** Writes the files of the page into a project whose package `assent` is a link to the clone, and returns the project's folder. */
function writeProject(parent: string, markdown: string): string {
  const project = join(parent, 'tea');
  mkdirSync(join(project, 'node_modules'), { recursive: true });
  symlinkSync(resolve('.'), join(project, 'node_modules/assent'));
  symlinkSync(resolve('node_modules'), join(parent, 'node_modules'));
  writeFileSync(join(project, 'package.json'), '{ "type": "module" }');
  for (const [, path = '', text = ''] of markdown.matchAll(/^```(?:ts|yaml)\n(?:\/\/|#) (\S+)\n([\s\S]*?)^```$/gm))
    writeFileSync(join(project, basename(path)), text);
  return project;
}

/** A reader's terminals, with ports, databases and a database user of their own. */
class Terminals {
  private readonly folder = testFolder();
  private readonly prefix = `tutorial_${randomBytes(4).toString('hex')}_`;
  private readonly running = new Map<string, ChildProcess>();
  readonly project: string;
  private exported = '';
  readonly commands: Command[];

  constructor(
    private readonly databaseUrl: string,
    private readonly firstPort: number,
  ) {
    const adapted = page
      .replace(/(?<=:|listen\()(?:3000|3001|4100|9091)\b/g, (port) => String(this.portFor(port)))
      .replaceAll(':3306/', `:${new URL(databaseUrl).port}/`)
      .replaceAll('tutorial_', this.prefix);
    this.project = writeProject(this.folder.path, adapted);
    this.commands = commandsOf(adapted);
  }

  /** Runs a command. One that only reads is repeated until its output matches, because the work that it shows is asynchronous. */
  async follow({ text, expected }: Command): Promise<void> {
    if (prometheus === null && /^prometheus|api\/v1\/query/.test(text)) return;
    const server = SERVERS.find(([start]) => text.startsWith(start));
    if (server !== undefined) return this.start(text, server[1]);
    let output = '';
    const matches = async () => {
      output = await this.run(text);
      return expected.every((part) => output.includes(part));
    };
    if (/^curl(?![\s\S]* -d )|"SELECT /.test(text)) await until(`${text} prints ${expected.join(' and ')}`, matches, { withinMs: 120_000 });
    else await matches();
    for (const part of expected) expect(output).toContain(part);
  }

  async run(command: string): Promise<string> {
    if (command.startsWith('export ')) this.exported += `${command}\n`;
    const sql = /^sudo mysql -e "([\s\S]*)"$/.exec(command)?.[1];
    if (sql !== undefined) return this.query(sql);
    return (await promisify(execFile)('bash', ['-c', this.scriptOf(command)], { cwd: this.project })).stdout;
  }

  async kill(portOfPage: string): Promise<void> {
    const child = this.running.get(portOfPage);
    if (child?.kill('SIGKILL')) await once(child, 'exit');
  }

  async close(): Promise<void> {
    for (const port of this.running.keys()) await this.kill(port);
    for (const name of ['assent', 'shop', 'payment']) await this.query(`DROP DATABASE IF EXISTS ${this.prefix}${name}`);
    await this.query(`DROP USER IF EXISTS ${this.prefix}user@'127.0.0.1'`);
    this.folder.remove();
  }

  portFor(portOfPage: string): number {
    return this.firstPort + PORTS_OF_PAGE.indexOf(portOfPage);
  }

  private async start(command: string, portOfPage: string): Promise<void> {
    const child = spawn('bash', ['-c', this.scriptOf(`exec ${command}`)], { cwd: this.project });
    this.running.set(portOfPage, child);
    let log = '';
    for (const stream of [child.stdout, child.stderr]) stream.on('data', (chunk) => (log += String(chunk)));
    const port = this.portFor(portOfPage);
    await until(`${command} listens`, async () => {
      if (child.exitCode !== null) throw new Error(`${command} exited:\n${log}`);
      return !(await isFree(port));
    });
    if (portOfPage === '4100')
      await until('the coordinator is ready', async () => (await fetch(`http://127.0.0.1:${port}/health/ready`)).ok);
  }

  private scriptOf(command: string): string {
    const variables = command.includes('npx assent') ? `${this.exported}export ASSENT_HTTP_PORT=${this.portFor('4100')}\n` : '';
    const fromSources = command
      .replace('npx assent', `'${process.execPath}' '${cli}'`)
      .replace(/node dist\/(\w+)\.js/, `${NODE} $1.ts`)
      .replace('exec prometheus', `exec '${prometheus}'`);
    return variables + fromSources;
  }

  /** Stands in for the client `mysql`, and returns one line for each row. */
  private async query(sql: string): Promise<string> {
    const connection = await mysql.createConnection({ uri: this.databaseUrl, multipleStatements: true, rowsAsArray: true });
    const [rows] = await connection.query(sql).finally(() => connection.end());
    return sql.startsWith('SELECT') ? (rows as unknown[][]).map((row) => row.join(' ')).join('\n') : '';
  }
}

it('The files of the tutorial compile', () => {
  const folder = testFolder();
  try {
    const project = writeProject(folder.path, page);
    const files = ['modules.ts', 'payment.ts', 'shop.ts'].map((name) => join(project, name));
    const program = programOf(ts, resolve('.'), files);
    const problems = files.flatMap((file) => program.getSemanticDiagnostics(program.getSourceFile(file)));
    expect(problems.map(({ messageText }) => ts.flattenDiagnosticMessageText(messageText, '\n'))).toEqual([]);
  } finally {
    folder.remove();
  }
});

it('The page on monitoring shows the configuration of Prometheus that this suite uses', () => {
  const [configuration] = /^# prometheus\.yml[^`]+/m.exec(page) ?? [];
  expect(readFileSync('docs/operations/monitoring.md', 'utf8')).toContain(configuration);
});

describeOn([mariadb, inMatrix(mysqlServer)], 'The tutorial', (server: TestServer) => {
  let terminals: Terminals;
  beforeAll(async () => {
    terminals = new Terminals(await server.start(), await freePortsInARow(PORTS_OF_PAGE.length));
  });
  afterAll(() => terminals.close());
  const commandWith = (part: string) => terminals.commands.find(({ text }) => text.includes(part))!;
  const asAdmin = (path: string) => `curl -s localhost:${terminals.portFor('4100')}${path} -H "x-api-key: $(cat admin.key)"`;

  itAgainInMatrix(
    'commits, cancels, parks a confirm, and repairs it after the coordinator was killed',
    async () => {
      const { commands } = terminals;
      const repair = commands.indexOf(commandWith('misplaced TO'));
      for (const command of commands.slice(0, repair)) await terminals.follow(command);
      await terminals.follow({
        text: `curl -s localhost:${terminals.portFor('4100')}/metrics -H "authorization: Bearer $(cat prometheus.key)"`,
        expected: ['assent_attention{kind="parked",participant="payment"} 1'],
      });

      // By default, Debian's Prometheus writes to a system folder, which a reader may not change.
      expect(existsSync(join(terminals.project, 'data'))).toBe(prometheus !== null);

      const [, rules = 'none'] = /rule_files: \[(.+)\]/.exec(page) ?? [];
      expect(existsSync(join(terminals.project, rules))).toBe(true);
      await terminals.follow({ text: asAdmin('/v1/transactions/a3/timeline'), expected: ["receipt' doesn't exist"] });

      // The payment service must not create its table again, or the repair would fail.
      await terminals.kill('3001');
      await terminals.follow(commandWith('dist/payment'));
      await terminals.kill('4100');
      await terminals.follow(commandWith('assent start'));
      for (const command of commands.slice(repair)) await terminals.follow(command);

      // A repeated order takes nothing more, and the customer sees only its status.
      expect(await terminals.run(commandWith('"id": "a1"').text)).toBe('{"status":"committed"}');
      expect(await terminals.run(commandWith('SELECT available').text)).toBe('7 0');
    },
    600_000,
  );

  it('then refuses another order with a used id before it can touch the first', async () => {
    const response = await terminals.run(commandWith('"id": "a1"').text.replace(': 2', ': 1'));
    expect(response).toContain('gid_conflict');
  });

  it('then declines an unknown name that contains a character which no key may have', async () => {
    const response = await terminals.run(commandWith('"id": "a1"').text.replace('"a1"', '"c1"').replace('"ada"', '"b\\tob"'));
    expect(response).toContain('cannot pay');
  });

  it('then reports a repeated order as committed, although its payloads are gone', async () => {
    const erase = `${asAdmin('/v1/transactions/a1/erase')} -H 'content-type: application/json' -d '{ "reason": "test" }'`;
    await until('the order is erased', async () => (await terminals.run(erase)).includes('"outcome":"done"'));
    const response = await terminals.run(commandWith('"id": "a1"').text);
    expect(response).toBe('{"status":"committed"}');
  });

  it('then counts an order as an error while the payment service is down, but not an invalid request', async () => {
    const order = (id: string, quantity: number) =>
      terminals.run(commandWith('"id": "a1"').text.replace('a1', id).replace(': 2', `: ${quantity}`));
    await terminals.kill('3001');
    expect(await order('b1', -1)).toContain('"statusCode":400');
    expect(await order('b2', 1)).toContain('"statusCode":500');
    expect(await order('b2', 1)).toContain('"statusCode":409');
    await terminals.follow({ text: asAdmin('/metrics'), expected: ['assent_flow_aborts_total{flow="checkout",cause="error"} 1\n'] });
    await terminals.follow({ text: asAdmin('/v1/transactions/b2/timeline'), expected: ['ECONNREFUSED'] });
  });
});
