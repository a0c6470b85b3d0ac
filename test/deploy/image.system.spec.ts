/** The image of the Dockerfile serves a team without Node. Where no container runtime answers, its steps run in a folder. */
import { type ChildProcess, spawn, spawnSync } from 'node:child_process';
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import { COMMAND_WITHIN_MS, runCommand } from '../outside/support/command.js';
import { describeInMatrix } from '../support/databases.js';
import { freePort } from '../support/ports.js';

const IMAGE = 'assent-image-test';
const DEVELOP = ['dev', 'hotel=http://localhost:9'];

/** Starts `assent dev` as `docker run IMAGE dev hotel=...` does, on this port of loopback. */
type Start = (port: number) => ChildProcess;

interface Instruction {
  readonly verb: string;
  readonly text: string;
}

/** By stage. */
function readDockerfile(): Instruction[][] {
  const lines = readFileSync('Dockerfile', 'utf8').replaceAll('\\\n', '').split('\n');
  const stages: Instruction[][] = [];
  for (const line of lines.filter((line) => line !== '' && !line.startsWith('#'))) {
    const [verb = '', ...words] = line.split(' ');
    if (verb === 'FROM') stages.push([]);
    else stages.at(-1)?.push({ verb, text: words.join(' ') });
  }
  return stages;
}

async function buildWithDocker(): Promise<Start> {
  await runCommand('docker', ['build', '--tag', IMAGE, '.']);
  return (port) => spawn('docker', ['run', '--rm', '--publish', `127.0.0.1:${port}:4100`, IMAGE, ...DEVELOP]);
}

/** Runs the first stage and the last one, each in a folder that stands for /assent. */
async function buildInFolder(root: string): Promise<Start> {
  const stages = readDockerfile();
  const folders = { build: join(root, 'build'), image: join(root, 'image'), tmp: join(root, 'tmp'), global: join(root, 'global') };
  for (const folder of Object.values(folders)) mkdirSync(folder);
  // These are the packages of the same lock file, so the step that installs them finds nothing to do.
  cpSync('node_modules', join(folders.build, 'node_modules'), { recursive: true, verbatimSymlinks: true });
  const environment: NodeJS.ProcessEnv = { ...process.env, npm_config_prefix: folders.global };
  const shell = (command: string, cwd: string) => runCommand('bash', ['-ec', command], { cwd, env: environment });
  const run = async ({ verb, text: inImage }: Instruction, cwd: string) => {
    const text = inImage.replaceAll('/tmp/', `${folders.tmp}/`);
    // There is no other user.
    if (verb === 'RUN') await shell(text.replace(/ && chown .*/, ''), cwd);
    if (verb === 'ENV') Object.assign(environment, Object.fromEntries(text.split(' ').map((pair) => pair.split('='))));
    if (verb !== 'COPY') return;
    const [files = '', target = ''] = text.replace('--from=build ', '').split(/ (?=\S+$)/);
    const sources = files
      .split(' ')
      .map((file) => (file.startsWith('/assent/') ? file.replace('/assent', folders.build) : join(process.cwd(), file)));
    await shell(`mkdir -p $(dirname ${target}) && cp -r ${sources.join(' ')} ${target}`, cwd);
  };
  for (const instruction of stages[0] ?? []) await run(instruction, folders.build);
  for (const instruction of stages.at(-1) ?? []) await run(instruction, folders.image);
  const entrypoint = stages.at(-1)?.find(({ verb }) => verb === 'ENTRYPOINT')?.text ?? '[]';
  const [program = ''] = JSON.parse(entrypoint) as string[];
  const env = { ...environment, PATH: [join(folders.global, 'bin'), process.env.PATH].join(delimiter) };
  return (port) => spawn(program, [...DEVELOP, '--port', String(port)], { cwd: folders.image, env });
}

describeInMatrix('the image', () => {
  const root = mkdtempSync(join(tmpdir(), 'assent-image-'));
  const hasDocker = spawnSync('docker', ['info'], { stdio: 'ignore' }).status === 0;
  let assent: ChildProcess | undefined;
  let port: number;
  let output = '';

  beforeAll(async () => {
    const start = await (hasDocker ? buildWithDocker() : buildInFolder(root));
    port = await freePort();
    assent = start(port);
    for (const stream of [assent.stdout, assent.stderr]) stream?.on('data', (text: Buffer) => (output += text.toString()));
    const deadline = Date.now() + COMMAND_WITHIN_MS;
    while (!output.includes('HOTEL_KEY=')) {
      if (assent.exitCode !== null || Date.now() > deadline) throw new Error(`assent dev does not start:\n${output}`);
      await new Promise((resolve) => setTimeout(resolve, 100));
    }
  }, 2 * COMMAND_WITHIN_MS);
  afterAll(async () => {
    const ended = new Promise((resolve) => assent?.once('close', resolve));
    if (assent?.kill('SIGTERM')) await ended;
    rmSync(root, { recursive: true, force: true });
  });

  it('runs a coordinator for development, which accepts only requests with the key that it prints', async () => {
    const [, key] = /ASSENT_KEY=(\S+)/.exec(output) ?? [];
    const statusWith = async (headers: Record<string, string>) =>
      (await fetch(`http://127.0.0.1:${port}/v1/transactions`, { headers })).status;
    expect([await statusWith({}), await statusWith({ authorization: `Bearer ${key}` })]).toEqual([401, 200]);
  });
});
