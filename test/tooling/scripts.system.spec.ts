/** The scripts a newcomer meets first, run as they are: in a copy of the repository, with stand-ins for the programs they call. */
import { type SpawnSyncReturns, spawn, spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { chmodSync, cpSync, existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { type AddressInfo, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

const repository = process.cwd();
let copy: string;
let programs: string;

beforeEach(() => {
  copy = mkdtempSync(join(tmpdir(), 'assent-scripts-'));
  programs = join(copy, 'programs');
  mkdirSync(programs);
  for (const part of ['scripts', 'package.json', 'package-lock.json'])
    cpSync(join(repository, part), join(copy, part), { recursive: true });
});
afterEach(() => rmSync(copy, { recursive: true, force: true }));

/** Runs Node with nothing but the stand-in programs on the PATH. */
function node(args: readonly string[], env: Readonly<Record<string, string>> = {}): SpawnSyncReturns<string> {
  return spawnSync(process.execPath, args, { cwd: copy, encoding: 'utf8', env: { PATH: programs, ...env } });
}

function standIn(name: string, script: string): void {
  writeFileSync(join(programs, name), `#!/bin/sh\nPATH=$PATH:/bin:/usr/bin\n${script}\n`);
  chmodSync(join(programs, name), 0o755);
}

describe('the oldest Node', () => {
  it('is the one in package.json', async () => {
    const { engines } = JSON.parse(readFileSync('package.json', 'utf8')) as { engines: { node: string } };
    expect(readFileSync('scripts/node-version.mjs', 'utf8')).toContain(`OLDEST_NODE = '${engines.node.replace('>=', '')}'`);
  });

  it.each(['run.mjs', 'install.mjs'])('is reported by scripts/%s in one line', (script) => {
    const older = "data:text/javascript,Object.defineProperty(process.versions,'node',{value:'18.20.1'})";
    const { status, stderr, stdout } = node(['--import', older, `scripts/${script}`]);
    expect([status, stdout, stderr.trim().split('\n')]).toEqual([
      1,
      '',
      [expect.stringContaining('Node 18.20.1 is too old. Assent needs 20.19')],
    ]);
  });
});

describe('a missing server', () => {
  const provide = (env: Record<string, string>) => {
    const running = "{ variable: 'SERVER_URL', url: 'mysql://root@127.0.0.1' }";
    const programs = `[{ isThere: () => false, provide: () => console.error('installing'), running: ${running} }], () => true`;
    return node(['--input-type=module', '--eval', `(await import('./scripts/server-programs.mjs')).provideForTests(${programs})`], env);
  };

  it('is installed after a message on how to use a running one', () => {
    expect(provide({}).stderr).toMatch(/already running.*SERVER_URL=mysql:\/\/root@127\.0\.0\.1\ninstalling\n$/);
  });

  it('is not installed if the environment names a running one', () => {
    expect(provide({ SERVER_URL: 'mysql://root@127.0.0.1', CI: 'true' })).toMatchObject({ status: 0, stderr: '' });
  });
});

describe('a server that cannot be installed', () => {
  const provide = (isNeeded: boolean, env: Record<string, string>) => {
    const program = `[{ isThere: () => false, provide() {} }], () => ${isNeeded}`;
    return node(['--input-type=module', '--eval', `(await import('./scripts/server-programs.mjs')).provideForTests(${program})`], env);
  };

  it('fails a run in CI', () => {
    expect(provide(true, { CI: 'true' })).toMatchObject({ status: 1, stderr: expect.stringContaining('instead of skipping its suites') });
  });

  it('fails no run outside of CI, and none whose suites do not need it', () => {
    expect([provide(true, {}).status, provide(false, { CI: 'true' }).status]).toEqual([0, 0]);
  });
});

describe('installing packages', () => {
  const pretendInstalled = () => {
    mkdirSync(join(copy, 'node_modules'));
    cpSync(join(copy, 'package-lock.json'), join(copy, 'node_modules/.package-lock.json'));
  };

  it('asks npm for exactly the contents of the lock file', () => {
    standIn('npm', 'echo "$@" > asked; mkdir -p node_modules; cp package-lock.json node_modules/.package-lock.json');
    expect(node(['scripts/install.mjs']).status).toBe(0);
    expect(readFileSync(join(copy, 'asked'), 'utf8')).toMatch(/^ci /);
  });

  it('does nothing if they are installed already', () => {
    pretendInstalled();
    standIn('npm', 'touch asked');
    expect(node(['scripts/install.mjs']).status).toBe(0);
    expect(existsSync(join(copy, 'asked'))).toBe(false);
  });

  it('installs them again if the lock file has another version', () => {
    pretendInstalled();
    standIn('npm', 'touch asked');
    const lock = JSON.parse(readFileSync(join(copy, 'package-lock.json'), 'utf8')) as { packages: Record<string, { version: string }> };
    lock.packages['node_modules/zod']!.version = '999.0.0';
    writeFileSync(join(copy, 'package-lock.json'), JSON.stringify(lock));
    node(['scripts/install.mjs']);
    expect(existsSync(join(copy, 'asked'))).toBe(true);
  });

  it.each([
    ['npm error code ENOSPC', 'the disk is full'],
    ["npm error Error: EACCES: permission denied, mkdir '/x'", 'no permission to write'],
    ['npm error network request failed, reason: getaddrinfo ENOTFOUND registry', 'cannot reach its registry'],
    ['npm error something else', 'npm ci failed: something else'],
  ])('explains in one line how to fix "%s"', (failureMessage, words) => {
    standIn('npm', `echo "${failureMessage}" >&2; exit 1`);
    const { status, stderr } = node(['scripts/install.mjs']);
    const [, line, ...more] = stderr.trim().split('\n');
    expect([status, line, more]).toEqual([1, expect.stringContaining(words), []]);
  });

  it('reports that npm is missing', () => {
    const { status, stderr } = spawnSync(process.execPath, ['scripts/install.mjs'], {
      cwd: copy,
      encoding: 'utf8',
      env: { PATH: programs },
    });
    expect([status, stderr]).toEqual([1, expect.stringContaining('npm not found')]);
  });
});

describe('npm start', () => {
  it('reports the port that is in use, and how to choose another, before it installs anything', async () => {
    const taken = createServer();
    const port = await new Promise<number>((listening) =>
      taken.listen(0, '127.0.0.1', () => listening((taken.address() as AddressInfo).port)),
    );
    const { status, stderr } = node(['scripts/run.mjs', 'start'], { ASSENT_DEMO_PORT: String(port) });
    await new Promise((closed) => taken.close(closed));
    expect(stderr.trim().split('\n')).toEqual([expect.stringMatching(`port ${port} \\(coordinator\\) is in use\\. .*ASSENT_DEMO_PORT=`)]);
    expect(status).toBe(1);
  });

  it('rejects an invalid port', () => {
    const { status, stderr } = node(['scripts/run.mjs', 'start'], { ASSENT_DEMO_PORT: 'http' });
    expect([status, stderr]).toEqual([1, expect.stringContaining('ASSENT_DEMO_PORT must be a port')]);
  });
});

describe('a missing MariaDB', () => {
  const provide = () =>
    node([
      '--input-type=module',
      '-e',
      "import('./scripts/mariadb-server.mjs').then(({ provideMariadb }) => console.log(provideMariadb([])))",
    ]);
  const asRoot = process.getuid?.() === 0 ? it : it.skip;

  asRoot('is installed by the package manager of the system, which is said first', () => {
    const install = ['mariadbd', 'mariadb-install-db'].map((name) => `cp $0 ${join(programs, name)}`).join('; ');
    standIn('apt-get', `echo "apt-get $1" >&2; if [ "$1" = install ]; then ${install}; fi`);
    const { stdout, stderr } = provide();
    expect(stdout.trim()).toBe('true');
    expect(stderr.trim().split('\n')).toEqual([
      expect.stringContaining('MariaDB not found, installing it with apt-get'),
      'apt-get update',
      'apt-get install',
    ]);
  });

  it('is reported prominently with instructions if it cannot be installed', () => {
    standIn('apt-get', 'exit 100');
    const { stdout, stderr } = provide();
    expect(stdout.trim()).toBe('false');
    expect(stderr).toMatch(/SKIPPED[\s\S]*sudo apt-get install/);
  });

  it('is reported prominently if no package manager is known', () => {
    const { stdout, stderr } = provide();
    expect(stdout.trim()).toBe('false');
    expect(stderr).toMatch(/SKIPPED[\s\S]*install MariaDB/);
  });
});

describe('a missing MySQL', () => {
  const provide = () =>
    node(['--input-type=module', '-e', "import('./scripts/mysql-server.mjs').then(({ provideMysql }) => console.log(provideMysql([])))"], {
      XDG_CACHE_HOME: join(copy, 'cache'),
    });

  it('is downloaded once into the cache of the user, after a message', () => {
    standIn('mysqld', 'echo "Ver 10.11.14-MariaDB"');
    standIn('apt-get', 'for last; do :; done; if [ "$last" = mysql-server-core ]; then cd cache/assent/*/archives; touch a.deb; fi');
    standIn(
      'dpkg',
      'mkdir -p $3/usr/lib/any; printf "#!/bin/sh\\necho Ver 9.7.4" > $3/usr/lib/any/ld-linux-any; chmod +x $3/usr/lib/any/*',
    );
    const [first, second] = [provide(), provide()];
    expect([first.stdout.trim(), first.stderr]).toEqual([
      'true',
      expect.stringMatching(/^test +MySQL not found, downloading its packages.*\n$/),
    ]);
    expect([second.stdout.trim(), second.stderr]).toEqual(['true', '']);
  });

  it('is reported prominently if it cannot be downloaded', () => {
    standIn('dpkg', 'exit 1');
    standIn('apt-get', 'echo "no network" >&2; exit 100');
    const { stdout, stderr } = provide();
    expect(stdout.trim()).toBe('false');
    expect(stderr).toMatch(/no network[\s\S]*on MySQL will be SKIPPED[\s\S]*add the mysqld of MySQL/);
  });
});

describe('a missing Galera', () => {
  const provide = () =>
    node(
      ['--input-type=module', '-e', "import('./scripts/galera-server.mjs').then(({ provideGalera }) => console.log(provideGalera([])))"],
      { XDG_CACHE_HOME: join(copy, 'cache') },
    );

  it('is downloaded once into the cache of the user, after a message', () => {
    for (const program of ['mariadbd', 'mariadb-install-db']) standIn(program, 'exit 0');
    standIn('apt-get', 'for last; do :; done; if [ "$last" = libpopt0 ]; then touch a.deb; fi');
    standIn('dpkg', 'mkdir -p $3/usr/bin $3/usr/lib; touch $3/usr/bin/rsync $3/usr/lib/libgalera_smm.so');
    const [first, second] = [provide(), provide()];
    expect([first.stdout.trim(), first.stderr]).toEqual([
      'true',
      expect.stringMatching(/^test +Galera not found, downloading its packages.*\n$/),
    ]);
    expect([second.stdout.trim(), second.stderr]).toEqual(['true', '']);
    expect(readdirSync(join(copy, 'cache/assent/galera'), { recursive: true }).sort()).toEqual([
      ...['bin', 'bin/rsync', 'lib', 'lib/libgalera_smm.so'],
    ]);
  });

  it('is reported prominently if it cannot be downloaded', () => {
    for (const program of ['mariadbd', 'mariadb-install-db']) standIn(program, 'exit 0');
    standIn('dpkg', 'exit 1');
    standIn('apt-get', 'echo "no network" >&2; exit 100');
    const { stdout, stderr } = provide();
    expect(stdout.trim()).toBe('false');
    expect(stderr).toMatch(/no network[\s\S]*on a database cluster will be SKIPPED/);
  });
});

it('a missing Redis is reported prominently if it cannot be installed', () => {
  standIn('apt-get', 'echo "no network" >&2; exit 100');
  const program = "import('./scripts/redis-server.mjs').then(({ provideRedis }) => console.log(provideRedis([])))";
  const { stdout, stderr } = node(['--input-type=module', '-e', program]);
  expect(stdout.trim()).toBe('false');
  expect(stderr).toMatch(/no network[\s\S]*on Redis will be SKIPPED[\s\S]*redis-tools/);
});

describe('a missing NATS server', () => {
  const provide = () =>
    node([
      '--input-type=module',
      '-e',
      "import('./scripts/nats-server.mjs').then(({ provideNatsForTests }) => console.log(provideNatsForTests([])))",
    ]);
  const asRoot = process.getuid?.() === 0 ? it : it.skip;

  asRoot('is installed by the package manager of the system without starting a service', () => {
    standIn(
      'apt-get',
      `echo "apt-get $1 offline=$SYSTEMD_OFFLINE" >&2; if [ "$1" = install ]; then cp $0 ${join(programs, 'nats-server')}; fi`,
    );
    const { stdout, stderr } = provide();
    expect(stdout.trim()).toBe('true');
    expect(stderr.trim().split('\n')).toEqual([
      expect.stringContaining('NATS not found, installing it with apt-get'),
      'apt-get update offline=1',
      'apt-get install offline=1',
    ]);
  });

  it('is reported prominently with instructions if it cannot be installed', () => {
    standIn('apt-get', 'exit 100');
    const { stdout, stderr } = provide();
    expect(stdout.trim()).toBe('false');
    expect(stderr).toMatch(/on NATS will be SKIPPED[\s\S]*sudo apt-get install --no-install-recommends nats-server/);
  });
});

describe('missing programs that check the deployment', () => {
  const provide = () =>
    node([
      '--input-type=module',
      '-e',
      "import('./scripts/deploy-tools.mjs').then(({ provideDeployTools }) => console.log(provideDeployTools([])))",
    ]);

  it('are reported prominently, with the skipped checks and instructions', () => {
    standIn('apt-get', 'exit 100');
    const { stdout, stderr } = provide();
    expect(stdout.trim()).toBe('false');
    expect(stderr).toMatch(/Prometheus not found\. Tests of alert rules[\s\S]*sudo apt-get install --no-install-recommends prometheus/);
    expect(stderr).toMatch(/docker-compose not found[\s\S]*sudo apt-get install --no-install-recommends docker-compose/);
  });
});

describe('npm run test:node', () => {
  it('requires the version of Node', () => {
    const { status, stderr } = node(['scripts/run.mjs', 'test-node']);
    expect([status, stderr.trim()]).toEqual([1, 'test     Usage: npm run test:node -- 24']);
  });

  it('reports an unknown version of Node', () => {
    standIn('npm', 'exit 1');
    const { status, stderr } = node(['scripts/run.mjs', 'test-node', '999']);
    expect([status, stderr.trim()]).toEqual([1, expect.stringContaining('Node 999 not found on npm')]);
  });
});

describe('two builds at the same time', () => {
  /** Holds the lock for a moment, and says when it has it and when it lets it go. */
  const builder = (log: string) => `
    const { appendFileSync } = await import('node:fs');
    const { whileNobodyElseBuilds } = await import('./scripts/build-lock.mjs');
    whileNobodyElseBuilds('build', () => {
      appendFileSync('${log}', 'begins ');
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 300);
      appendFileSync('${log}', 'ends ');
    });`;
  const started = (log: string) =>
    new Promise((resolve) => {
      spawn(process.execPath, ['--input-type=module', '-e', builder(log)], { cwd: copy }).once('exit', resolve);
    });

  it('run one after the other', async () => {
    const log = join(copy, 'log');
    expect(await Promise.all([started(log), started(log), started(log)])).toEqual([0, 0, 0]);
    expect(readFileSync(log, 'utf8').trim().split(' ')).toEqual(['begins', 'ends', 'begins', 'ends', 'begins', 'ends']);
  });

  it('do not wait for one that was killed', async () => {
    mkdirSync(join(copy, 'dist'));
    const { pid } = spawnSync('true');
    writeFileSync(join(copy, 'dist/.building'), String(pid));
    expect(await started(join(copy, 'log'))).toBe(0);
  });
});

it.each(['once', 'dry-run'])('an option that npm has kept for itself is not ignored: --%s', (option) => {
  const env = { [`npm_config_${option.replace('-', '_')}`]: 'true', npm_lifecycle_event: 'bench' };
  const { status, stderr } = node(['scripts/run.mjs', 'bench'], env);
  expect([status, stderr.trim()]).toEqual([
    1,
    `bench    npm has kept --${option} for itself. Write -- before the options: npm run bench -- --${option}`,
  ]);
});

it('npm run assent starts further processes, such as the playground, like itself', () => {
  const program = join(copy, 'dist/apps/coordinator/src/cli.js');
  for (const folder of ['apps', 'libs', 'node_modules', 'dist/apps/coordinator/src']) mkdirSync(join(copy, folder), { recursive: true });
  cpSync(join(copy, 'package-lock.json'), join(copy, 'node_modules/.package-lock.json'));
  const built = createHash('sha256');
  for (const path of ['package-lock.json', 'nest-cli.json', 'tsconfig.json', '.swcrc']) {
    cpSync(join(repository, path), join(copy, path));
    built.update(path).update(readFileSync(join(copy, path)));
  }
  writeFileSync(join(copy, 'dist/.assent-built'), built.digest('hex'));
  writeFileSync(program, 'console.log(process.argv.slice(1).join())');
  expect(node(['scripts/run.mjs', 'assent', 'dev', 'a=http://b']).stdout.trim()).toBe(`${program},dev,a=http://b`);
});

it('better-sqlite3 is compiled again if that was interrupted', () => {
  const folder = join(copy, 'node_modules/better-sqlite3');
  standIn('npm', `test -e ${folder} || { mkdir -p ${folder}/build/Release; touch ${folder}/build/Release/better_sqlite3.node asked; }`);
  mkdirSync(join(folder, 'build'), { recursive: true });
  const older = "data:text/javascript,Object.defineProperty(process.versions,'napi',{value:'9'})";
  const provide = () => node(['--import', older, 'scripts/sqlite-driver.mjs']).stderr.split('\n').length - 1;
  expect([provide(), existsSync(join(copy, 'asked')), provide()]).toEqual([1, true, 0]);
});

describe('installed packages', () => {
  const areThere = () => {
    const asked = "import('./scripts/packages.mjs').then(({ packagesAreThere }) => console.log(packagesAreThere()))";
    return node(['--input-type=module', '-e', asked]).stdout.trim();
  };

  it('are installed again for a changed lock file, which can require optional packages', () => {
    mkdirSync(join(copy, 'node_modules'));
    cpSync(join(copy, 'package-lock.json'), join(copy, 'node_modules/.package-lock.json'));
    expect(areThere()).toBe('true');
    writeFileSync(join(copy, 'node_modules/.assent-installed'), 'for another lock file');
    expect(areThere()).toBe('false');
  });
});
