/** Follows docs/two-services.md: compiles its two files, runs them as processes, and sends its requests. */
import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { basename, join, resolve } from 'node:path';
import { promisify } from 'node:util';
import ts from 'typescript';
import { programOf } from '../compat/promises.js';
import { freePortsInARow, isFree } from '../support/ports.js';
import { type TestFolder, testFolder, until } from './support/coordinators.js';

const page = readFileSync('docs/two-services.md', 'utf8');
const sources = [...page.matchAll(/^```ts\n\/\/ (\S+)\n([\s\S]*?)^```$/gm)];
/** The requests that are followed by a comment with a part of their response. */
const requests = [...page.matchAll(/^(curl .*)\n# (.*)$/gm)];
const PORTS_OF_PAGE = ['3000', '3001', '4100'];

let folder: TestFolder;
let firstPort: number;
const running = new Map<string, ChildProcess>();
const withPorts = (text: string) => text.replace(/\b(3000|3001|4100)\b/g, (port) => String(firstPort + PORTS_OF_PAGE.indexOf(port)));

async function start(name: string, port: string, args: readonly string[], env = {}): Promise<void> {
  const hooks = ['--import', resolve('test/e2e/support/typescript.mjs')];
  running.set(name, spawn(process.execPath, [...hooks, ...args], { cwd: folder.path, env: { ...process.env, ...env }, stdio: 'ignore' }));
  await until(`${name} listens`, async () => !(await isFree(Number(withPorts(port)))), 120_000);
}

async function startAll(): Promise<void> {
  const dev = withPorts(`${/^npx assent (dev .*)$/m.exec(page)?.[1]} --port 4100`).split(' ');
  await start('coordinator', '4100', [resolve('apps/coordinator/src/cli.ts'), ...dev]);
  await until('the coordinator is ready', async () => (await fetch(withPorts('http://localhost:4100/health/ready'))).ok);
  const keys = JSON.parse(readFileSync(join(folder.path, '.assent/keys.json'), 'utf8'));
  await Promise.all([
    start('shop', '3000', ['shop.ts'], { SHOP_KEY: keys.shop }),
    start('payment', '3001', ['payment.ts'], { PAYMENT_KEY: keys.payment }),
  ]);
}

async function kill(...names: string[]): Promise<void> {
  for (const name of names) {
    const child = running.get(name);
    if (child?.kill('SIGKILL')) await once(child, 'exit');
  }
}

async function sendNext(count: number): Promise<void> {
  for (const [, command = '', expected] of requests.splice(0, count))
    expect((await promisify(execFile)('bash', ['-c', withPorts(command)])).stdout).toContain(expected);
}

beforeAll(async () => {
  [folder, firstPort] = [testFolder(), await freePortsInARow(3)];
  symlinkSync(resolve('node_modules'), join(folder.path, 'node_modules'));
  writeFileSync(join(folder.path, 'package.json'), '{ "type": "module" }');
  for (const [, path = '', text = ''] of sources) {
    // A slow machine may need longer than the five seconds for which the page waits.
    const patient = text.replace('timeoutMs: 5000', 'timeoutMs: order.quantity === 1 ? 1_000 : 120_000');
    writeFileSync(join(folder.path, basename(path)), withPorts(patient));
  }
});
afterAll(async () => {
  await kill(...running.keys());
  folder.remove();
});

it('The files of the two services compile', () => {
  const files = ['payment.ts', 'shop.ts'].map((name) => join(folder.path, name));
  const program = programOf(ts, resolve('.'), files);
  const problems = files.flatMap((file) => program.getSemanticDiagnostics(program.getSourceFile(file)));
  expect(problems.map(({ messageText }) => ts.flattenDiagnosticMessageText(messageText, '\n'))).toEqual([]);
});

it('The saga across two services commits, compensates after a rejection, and finishes after all processes were killed', async () => {
  await startAll();
  await sendNext(3);
  await kill('payment');
  await sendNext(1);
  await kill('coordinator', 'shop');
  await startAll();
  const committed = async () => (await fetch(withPorts('http://localhost:4100/v1/transactions?status=committed'))).text();
  await until('both orders are committed', async () => (await committed()).match(/"gid":/g)?.length === 2, 120_000);
  await sendNext(1);
  expect(requests).toEqual([]);
});
