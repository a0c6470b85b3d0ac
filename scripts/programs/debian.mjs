/** Downloads and unpacks Debian packages. apt keeps its state in a temporary folder, so it needs no root and leaves the system unchanged. */
import { spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

const KEYRING = '/usr/share/keyrings/debian-archive-keyring.gpg';
const LIMIT_MS = 600_000;

/** The folders with apt's state, by release. Their package lists are downloaded once in each process. */
const states = new Map();

/**
 * A function that unpacks the packages, and those of their dependencies that the system lacks, into a folder. With a `release`, they come
 * from that release of Debian instead of the system's sources, with all dependencies down to libc.
 */
export function debianPackages(names, { release, dependencies = 'missing' } = {}) {
  return (root) => {
    const state = stateFor(release);
    const archives = mkdtempSync(join(state, 'archives-'));
    mkdirSync(join(archives, 'partial'));
    const action = dependencies === 'none' ? ['download'] : ['--yes', '--download-only', '--reinstall', 'install'];
    run('apt-get', ['-c', join(state, 'apt.conf'), '-o', `Dir::Cache::archives=${archives}`, ...action, ...names], archives);
    for (const name of readdirSync(archives)) if (name.endsWith('.deb')) run('dpkg', ['-x', join(archives, name), root]);
    rmSync(archives, { recursive: true });
  };
}

/** The packages on which these directly depend. */
export function dependenciesOf(names) {
  return run('apt-cache', ['-c', join(stateFor(), 'apt.conf'), 'depends', ...names]).match(/(?<=^ +Depends: )[^<\s]+/gm) ?? names;
}

function stateFor(release) {
  if (states.has(release)) return states.get(release);
  const state = mkdtempSync(join(tmpdir(), 'assent-apt-'));
  process.once('exit', () => rmSync(state, { recursive: true, force: true }));
  mkdirSync(join(state, 'lists/partial'), { recursive: true });
  const settings = {
    'Dir::State::lists': join(state, 'lists'),
    'Dir::State::extended_states': join(state, 'extended_states'),
    'Dir::Cache': state,
    'Dir::Cache::pkgcache': 'packages.bin',
    'Dir::Log': state,
    'Acquire::Languages': 'none',
    'Acquire::Retries': '3',
    'APT::Install-Recommends': 'false',
    'APT::Sandbox::User': 'root',
    'Debug::NoLocking': 'true',
    ...(release !== undefined && sourcesOf(release, state)),
  };
  // The hooks of the system's configuration would write to its folders.
  const lines = ['#clear APT::Update;', ...Object.entries(settings).map(([name, value]) => `${name} "${value}";`)];
  writeFileSync(join(state, 'apt.conf'), `${lines.join('\n')}\n`);
  try {
    run('apt-get', ['-c', join(state, 'apt.conf'), '--error-on=any', 'update']);
  } catch (failure) {
    // One broken source does not matter if the others have the packages.
    if (!readdirSync(join(state, 'lists')).some((name) => name.includes('_Packages'))) throw failure;
  }
  states.set(release, state);
  return state;
}

/** An empty list of installed packages makes apt download every library. */
function sourcesOf(release, state) {
  const known = run('apt-get', ['indextargets', '--no-release-info', '--format', '$(REPO_URI)']).split('\n');
  const mirror = known.find((uri) => /\/debian\/?$/.test(uri)) ?? 'http://deb.debian.org/debian';
  const [sources, status] = [join(state, 'sources.list'), join(state, 'status')];
  writeFileSync(sources, `deb ${existsSync(KEYRING) ? `[signed-by=${KEYRING}] ` : ''}${mirror} ${release} main\n`);
  writeFileSync(status, '');
  return { 'Dir::Etc::sourcelist': sources, 'Dir::Etc::sourceparts': '-', 'Dir::State::status': status };
}

/** Returns the output of a program, or throws an error of one line. */
export function run(program, args, cwd = undefined) {
  const env = { ...process.env, LC_ALL: 'C' };
  const { status, stdout, stderr, error } = spawnSync(program, args, { cwd, env, encoding: 'utf8', timeout: LIMIT_MS });
  if (error?.code === 'ENOENT') throw new Error(`downloading it needs ${program}`);
  if (status !== 0)
    throw new Error(`${program} failed: ${error?.message ?? /^E: .*/m.exec(stderr)?.[0] ?? stderr.trim().split('\n').at(-1)}`);
  return stdout;
}
