/** `npm start` as a newcomer meets it: three runs on one state, and the commands of apps/demo/README.md typed against the first. */
import { type ChildProcess, spawn, spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { sqliteDriver } from '@assent/database/sqlite';
import { describeAgainInMatrix, describeInMatrix, describeOn, itInMatrix, postgres } from '../support/databases.js';
import { freePortsInARow, isFree } from '../support/ports.js';
import { queryOnce } from '../support/sql-connection.js';

const START_WITHIN_MS = 180_000;
const GONE_WITHIN_MS = 30_000;
const ANSWER_WITHIN_MS = 30_000;
/** The coordinator, four services and the playground. */
const DEMO_PORTS = 8;
const INVITATION = 'Press Ctrl-C to stop';

/** The tour is typed as it is printed; a machine without curl has to do without it. */
const itByCurl = spawnSync('curl', ['--version']).status === 0 ? it : it.skip;

let folder: string;
let firstPort: number;
let running: ChildProcess | undefined;
let databaseUrl = '';

beforeAll(async () => {
  folder = mkdtempSync(join(tmpdir(), 'assent-start-'));
  firstPort = await freePortsInARow(DEMO_PORTS);
});
afterAll(async () => {
  running?.kill('SIGKILL');
  await untilPortsAreFree();
  rmSync(folder, { recursive: true, force: true });
});

describeAgainInMatrix('npm start', () => {
  let told: string;

  beforeAll(async () => {
    told = await startUntil(INVITATION, '--participant', 'hotel=http://localhost:1');
  }, START_WITHIN_MS);

  it('processes 200 orders by both patterns despite a slow service and a crash', () => {
    expect(told).toMatch(/200\/200 {3}committed \d+ {3}aborted \d+\n/);
    expect(told).toContain('payment hangs');
    expect(told).toContain('inventory is down (killed by the demo)');
  });

  it('shows the outcomes, and the reasons of aborts', () => {
    const [, committed, aborted, reasons] = /committed +(\d+ +\d+)\naborted +(\d+ +\d+) +(.*)/.exec(told) ?? [];
    const counts = `${committed} ${aborted}`.split(/ +/).map(Number);
    expect(counts.reduce((sum, count) => sum + count, 0)).toBe(200);
    expect(Math.min(...counts)).toBeGreaterThan(20);
    expect(reasons).toMatch(/OUT_OF_STOCK \d+/);
    expect(reasons).toMatch(/INSUFFICIENT_FUNDS \d+/);
  });

  it('shows the timeline of one aborted order', () => {
    const story = told.slice(told.indexOf('timeline of an aborted order'), told.indexOf('checked'));
    expect(story).toMatch(/checkout \(TCC\), started by order, aborted after \d+ ms: payment rejected, INSUFFICIENT_FUNDS/);
    const inOrder = [
      'accepted (deadline 30 s',
      'payment.freeze     try        rejected',
      'decided: abort',
      '(nothing to undo)',
      'aborted\n',
    ];
    const places = inOrder.map((words) => story.lastIndexOf(words));
    expect(places).toEqual([...places].sort((a, b) => a - b));
    expect(places[0]).toBeGreaterThan(0);
  });

  it('shows orders that expire, are cancelled and are partly returned', () => {
    expect(told).toMatch(/^expired +2 x tea: not paid within 30 s/m);
    expect(told).toMatch(/^cancelled +2 x cup: paid 25\.00, .*, refunded 25\.00$/m);
    expect(told).toMatch(/^returned +3 x coffee: paid 27\.00, .*, refunded 9\.00$/m);
  });

  it('checks that stock and money are conserved, and that all records match', () => {
    expect(told).toMatch(/stock {3}1,000 = [\d,]+ available \+ 0 reserved \+ [\d,]+ sold \+ 1 returned +holds/);
    expect(told).toMatch(/money {3}50,000\.00 = [\d,.]+ in wallets \+ 0\.00 frozen \+ [\d,.]+ earned +holds/);
    expect(told).toMatch(/records \d+ branches of 4 participants match their transactions +holds/);
  });

  // Later, a service may report the trouble that the demo causes.
  it.each(['order', 'inventory', 'payment', 'shipping'])('starts the service %s without a warning', (name) => {
    const lines = readFileSync(join(folder, 'logs', `${name}.log`), 'utf8').split('\n');
    expect(lines[0]).toContain('"msg":"Listening"');
  });

  itByCurl('keeps serving: the command that it prints works', () => {
    const command = /try +(curl .*)/.exec(told)?.[1] ?? 'false';
    expect(bash(command)).toContain('"status":"confirmed"');
  });

  it('lets a service of the user join, and says where its key is', () => {
    const [, keysFile = ''] = /your service hotel is called at http:\/\/localhost:1, its signing key is "hotel" in (.*)/.exec(told) ?? [];
    expect(JSON.parse(readFileSync(keysFile, 'utf8'))).toHaveProperty('hotel', expect.stringMatching(/^whsec_/));
  });

  itByCurl('prints a command with a key of the demo, which says who it is', () => {
    const command = /(curl .*\/v1\/me .*)/.exec(told)?.[1] ?? 'false';
    expect(JSON.parse(bash(command))).toMatchObject({ name: 'operator', role: 'operator', authentication: 'key' });
  });

  itByCurl.each(commandsOfTheTour())(
    'serves the tour: $title',
    async ({ command, expected }) => {
      const typed = command
        .replace(/localhost:410(\d)/g, (_, n: string) => `localhost:${firstPort + Number(n)}`)
        .replaceAll('@.assent/', `@${folder}/`);
      const answer = await answerWith(expected, typed);
      for (const words of expected) expect(answer).toContain(words);
    },
    2 * ANSWER_WITHIN_MS,
  );

  it('stops everything at Ctrl-C', async () => {
    const ended = endOf(running);
    running?.kill('SIGINT');
    expect(await ended).toBe(0);
    expect(await takenPorts()).toEqual([]);
  });
});

describeInMatrix('a second npm start', () => {
  it(
    'keeps the state and skips finished orders; even after kill -9, no process remains',
    async () => {
      const told = await startUntil(INVITATION);
      expect(told).toContain('200 orders were completed by an earlier run');
      expect(told.match(/ holds\n/g)).toHaveLength(3);
      running?.kill('SIGKILL');
      await untilPortsAreFree();
    },
    START_WITHIN_MS,
  );
});

describeInMatrix('npm start | head', () => {
  it(
    'stops everything without a stack',
    async () => {
      await startUntil('coordinator http');
      let complaint = '';
      running?.stderr?.on('data', (chunk: Buffer) => {
        complaint += chunk.toString();
      });
      const ended = endOf(running);
      running?.stdout?.destroy();
      expect([await ended, complaint]).toEqual([141, '']);
      expect(await takenPorts()).toEqual([]);
    },
    START_WITHIN_MS,
  );
});

describeInMatrix('npm start -- --once', () => {
  it(
    'exits by itself, with an error if a total is wrong',
    async () => {
      const inventory = new (sqliteDriver())(join(folder, 'inventory.sqlite'));
      inventory.prepare("UPDATE stock SET available = available + 1 WHERE sku = 'tea'").run();
      inventory.close();
      const told = await startUntil('DOES NOT HOLD', '--once');
      expect(told).toMatch(/stock .*DOES NOT HOLD/);
      expect(await endOf(running)).toBe(1);
      expect(await takenPorts()).toEqual([]);
    },
    START_WITHIN_MS,
  );
});

describeOn(postgres, 'npm start -- --once', (server) => {
  itInMatrix(
    'keeps the transactions on the server, apart from the state of earlier runs on SQLite',
    async () => {
      const database = await server.createDatabase();
      databaseUrl = database.url;
      const told = await startUntil('match their transactions', '--once');
      expect(told).toMatch(/200\/200 {3}committed/);
      expect(await endOf(running)).toBe(0);
      const [stored] = await queryOnce(database.url, "SELECT COUNT(*) AS n FROM global_transaction WHERE status = 'committed'");
      expect(Number(stored?.n)).toBeGreaterThan(40);
      await database.drop();
    },
    START_WITHIN_MS,
  );
});

/** Starts the script in the background and returns what it has said once it has said `words`. */
function startUntil(words: string, ...args: readonly string[]): Promise<string> {
  const env = { ...process.env, ASSENT_DEMO_PORT: String(firstPort), ASSENT_DEMO_FOLDER: folder, ASSENT_DATABASE_URL: databaseUrl };
  const child = spawn(process.execPath, ['scripts/run.mjs', 'start', ...args], { env, stdio: ['ignore', 'pipe', 'pipe'] });
  running = child;
  return new Promise((resolve, reject) => {
    let said = '';
    const hear = (chunk: Buffer) => {
      said += chunk.toString();
      if (said.includes(words) && said.endsWith('\n')) resolve(said);
    };
    child.stdout.on('data', hear);
    child.stderr.on('data', hear);
    child.once('exit', (code) => reject(new Error(`ended with ${code} before it said "${words}":\n${said}`)));
  });
}

function endOf(child: ChildProcess | undefined): Promise<number | null> {
  return new Promise((resolve) => {
    if (child === undefined || child.exitCode !== null) resolve(child?.exitCode ?? null);
    else child.once('exit', resolve);
  });
}

function bash(command: string): string {
  return spawnSync('bash', ['-c', command], { encoding: 'utf8', timeout: 20_000 }).stdout;
}

/** Repeats the command, as a reader would, while its transaction is not decided. Returns the last answer. */
async function answerWith(expected: readonly string[], command: string): Promise<string> {
  const untilMs = Date.now() + ANSWER_WITHIN_MS;
  for (;;) {
    const answer = bash(command);
    if (expected.every((words) => answer.includes(words)) || Date.now() > untilMs) return answer;
    await pause(500);
  }
}

/**
 * The commands of the `sh` blocks; a comment under a command is something its answer contains. Each command gets the variables that its
 * block has set before it.
 */
function commandsOfTheTour(): readonly { title: string; command: string; expected: string[] }[] {
  const commands: { title: string; command: string; expected: string[] }[] = [];
  for (const [, block = ''] of readFileSync('apps/demo/README.md', 'utf8').matchAll(/^```sh\n([\s\S]*?)^```$/gm)) {
    let variables = '';
    const lines = block.replaceAll('\\\n', '').split('\n');
    for (const line of lines.filter((text) => text !== '')) {
      const last = commands.at(-1);
      if (line.startsWith('curl')) commands.push({ title: line, command: variables + line, expected: [] });
      else if (/^\w+=/.test(line)) variables += `${line}\n`;
      else if (line.startsWith('# ')) last?.expected.push(line.slice(2));
      else if (last !== undefined) last.command += `\n${line}`;
    }
  }
  return commands;
}

async function untilPortsAreFree(): Promise<void> {
  const untilMs = Date.now() + GONE_WITHIN_MS;
  while ((await takenPorts()).length > 0) {
    if (Date.now() > untilMs) throw new Error(`still listening: ${(await takenPorts()).join(', ')}`);
    await pause(100);
  }
}

async function takenPorts(): Promise<readonly number[]> {
  const ports = Array.from({ length: DEMO_PORTS }, (_, n) => firstPort + n);
  const free = await Promise.all(ports.map(isFree));
  return ports.filter((_, n) => !free[n]);
}
