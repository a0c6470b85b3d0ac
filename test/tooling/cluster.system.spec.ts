/** `npm run cluster` as somebody meets it who wants to see two coordinators share their work. */
import { type ChildProcess, spawn, spawnSync } from 'node:child_process';
import { setTimeout as pause } from 'node:timers/promises';
import { createTestDatabase, describeOn, inMatrix, mariadb, type TestDatabase } from '../support/databases.js';
import { freePortsInARow } from '../support/ports.js';

const START_WITHIN_MS = 120_000;
/** One for each node. */
const CLUSTER_PORTS = 2;

describeOn(inMatrix(mariadb), 'npm run cluster', () => {
  let database: TestDatabase;
  let cluster: ChildProcess;
  let told = '';

  beforeAll(async () => {
    database = await createTestDatabase('assent_cluster');
    const args = ['scripts/run.mjs', 'cluster', '--nodes', '2', '--port', String(await freePortsInARow(CLUSTER_PORTS))];
    cluster = spawn(process.execPath, args, {
      env: { ...process.env, ASSENT_DATABASE_URL: database.url },
      stdio: ['ignore', 'pipe', 'inherit'],
    });
    cluster.stdout?.setEncoding('utf8').on('data', (text: string) => {
      told += text;
    });
    await untilTold('Press Ctrl-C to stop', START_WITHIN_MS);
  }, START_WITHIN_MS);
  afterAll(async () => {
    cluster.kill('SIGKILL');
    await database.drop();
  });

  async function untilTold(words: string, withinMs = 60_000): Promise<void> {
    const deadline = performance.now() + withinMs;
    while (!told.includes(words)) {
      if (performance.now() > deadline || cluster.exitCode !== null) throw new Error(`It never said "${words}":\n${told}`);
      await pause(50);
    }
  }

  it('prints example commands, and a transaction uses all nodes', () => {
    const typed = [...told.matchAll(/curl -s .*/g)].map(([line]) => spawnSync('sh', ['-c', line], { encoding: 'utf8' }).stdout);
    expect(typed.map((answer) => (JSON.parse(answer) as { status: string }).status)).toEqual(['active', 'active', 'committed']);
  });

  it('reports a node that has ended, and stops the others at its end', async () => {
    const [, pid] = /node-1 .* pid (\d+)/.exec(told) as unknown as [string, string];
    process.kill(Number(pid), 'SIGKILL');
    await untilTold('node-1 ended (SIGKILL); the others take over its transactions');
    const ended = new Promise<number | null>((resolve) => cluster.once('exit', resolve));
    cluster.kill('SIGINT');
    expect(await ended).toBe(0);
    const [, other] = /node-2 {2}(\S+)/.exec(told) as unknown as [string, string];
    await expect(fetch(other)).rejects.toThrow('fetch failed');
  });

  it.each([
    [['--nodes', '0'], '--nodes must be a whole number from 1 to 16, not "0"'],
    [['--port', 'http'], '--port must be a whole number from 1 to 65500, not "http"'],
  ])('rejects %j in one line', (args, line) => {
    const { status, stderr } = spawnSync(process.execPath, ['scripts/run.mjs', 'cluster', ...args], { encoding: 'utf8' });
    expect([status, stderr.trim()]).toEqual([1, `cluster  ${line}`]);
  });
});
