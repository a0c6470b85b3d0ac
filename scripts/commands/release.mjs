/** `npm run release`: checks the current commit, builds the site, the packages and the images, and tags it (docs/internals/testing.md). */
import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { checkImages } from '../image/check.mjs';
import { npmCommand, runNpm } from '../npm.mjs';
import { root } from '../root.mjs';
import { giveUp, say } from '../say.mjs';

const NAME = 'release';
const USAGE = `Usage: npm run release -- [--publish | --dry-run] [--ci-passed COMMIT]
  --publish           also publishes the four packages to npm
  --dry-run           only checks the versions and builds, without tests and without a tag
  --ci-passed COMMIT  skips .ci/run, which has passed on COMMIT; this must be the hash of the current commit`;

const OPTIONS = {
  help: { type: 'boolean' },
  publish: { type: 'boolean' },
  'dry-run': { type: 'boolean' },
  'ci-passed': { type: 'string' },
};

/** The files that repeat the version of package.json, and the place where each does. */
const VERSIONS = [
  ['CHANGELOG.md', /^## (\S+)/m],
  ['package-lock.json', /"version": "(.+?)"/],
  ['deploy/helm/Chart.yaml', /^version: (\S+)/m],
  ['deploy/helm/Chart.yaml', /^appVersion: (\S+)/m],
];

/** `assent` and `@assent/*`, as `npm run pack` names their tarballs. */
const PACKAGES = ['assent', 'assent-participant', 'assent-client', 'assent-testing'];

/** The length to which git abbreviates a hash. */
const SHORTEST_HASH = 7;

/** The stages that have passed, each with its duration in milliseconds. */
const times = [];

export function run(args) {
  const { help, publish: publishes, 'dry-run': isDryRun, 'ci-passed': passedCommit } = optionsOf(args);
  if (help) return say(NAME, USAGE);
  const version = agreedVersion();
  const tag = `v${version}`;
  const tarballs = PACKAGES.map((name) => `./dist/packages/${name}-${version}.tgz`);
  const commit = cleanCommit();
  const isTagged = git('tag', '--list', tag) !== '';
  if (isTagged && git('rev-parse', `${tag}^{commit}`) !== commit) giveUp(NAME, `${tag} already names another commit. Raise the version`);
  if (passedCommit !== undefined) requireSameCommit(passedCommit, commit);
  // The tests take long, so everything else that can fail comes first.
  if (!isDryRun) git('var', 'GIT_COMMITTER_IDENT');
  if (publishes) check('npm whoami', npmCommand(['whoami']), process.env);
  process.once('exit', printTimes);
  runScript('docs', '--', 'build');
  runScript('pack');
  const images = timed('the images', () => checkImages(NAME, version));
  if (isDryRun) return say(NAME, `built dist/packages and site/dist; ${images}; no suite ran, and nothing was tagged or published`);
  if (passedCommit === undefined) runStage('.ci/run', ['bash', '.ci/run']);
  else say(NAME, `skipping .ci/run, which has passed on ${passedCommit}`);
  // The tests rewrite dist/packages, so the packages are made again.
  for (const script of ['test:marked', 'test:postgres', 'sim:mutants', 'pack']) runScript(script);
  if (cleanCommit() !== commit) giveUp(NAME, 'the current commit changed during the checks. Start again');
  if (!isTagged) git('tag', '--annotate', '--message', `Assent ${version}`, tag);
  say(NAME, images);
  say(NAME, `tagged ${tag}; push it with: git push --follow-tags`);
  if (publishes) publish(tarballs);
  else say(NAME, `publish it with:${commandsToPublish(tarballs)}`);
}

function optionsOf(args) {
  try {
    const { values } = parseArgs({ args, options: OPTIONS });
    return values.publish && values['dry-run'] ? giveUp(NAME, USAGE) : values;
  } catch (error) {
    return giveUp(NAME, `${error.message}\n${USAGE}`);
  }
}

/** Only a hash is accepted, because a name such as HEAD would vouch for every later commit too. */
function requireSameCommit(passed, current) {
  if (passed.length >= SHORTEST_HASH && current.startsWith(passed)) return;
  giveUp(NAME, `--ci-passed names "${passed}", but the current commit is ${current}. Leave the option out to run .ci/run on it`);
}

/** A version can be published only once, so a second run of this script could not finish after a failure. */
function publish(tarballs) {
  for (const [index, tarball] of tarballs.entries()) {
    const { status } = runNpm(['publish', tarball], { cwd: root, stdio: 'inherit' });
    if (status !== 0) giveUp(NAME, `"npm publish" failed. Finish the release with:${commandsToPublish(tarballs.slice(index))}`);
  }
}

function commandsToPublish(tarballs) {
  return tarballs.map((tarball) => `\n  npm publish ${tarball}`).join('');
}

function agreedVersion() {
  const read = (file) => readFileSync(join(root, file), 'utf8');
  const { version } = JSON.parse(read('package.json'));
  for (const [file, place] of VERSIONS) {
    const found = place.exec(read(file))?.[1];
    if (found !== version) giveUp(NAME, `${file} has the version ${found}, but package.json has ${version}`);
  }
  return version;
}

function cleanCommit() {
  const changes = git('status', '--porcelain', '--untracked-files=normal');
  if (changes !== '') giveUp(NAME, `commit or remove these changes first:\n${changes}`);
  return git('rev-parse', 'HEAD');
}

function git(...args) {
  const { status, stdout, stderr, error } = spawnSync('git', args, { cwd: root, encoding: 'utf8' });
  if (status !== 0) giveUp(NAME, `"git ${args.join(' ')}" failed: ${error?.message ?? stderr}`);
  return stdout.trimEnd();
}

function runScript(...args) {
  runStage(`npm run ${args.join(' ')}`, npmCommand(['run', ...args]));
}

function runStage(title, command) {
  // The stages add up to the whole matrix only if the caller's shell does not choose their databases.
  const { ASSENT_TEST_DATABASES: _databases, ASSENT_TEST_STORE: _store, ...inherited } = process.env;
  // With CI set, a missing server fails the tests instead of skipping them.
  timed(title, () => check(title, command, { ...inherited, CI: 'true' }));
}

function check(title, [program, ...args], env) {
  say(NAME, title);
  const { status, error } = spawnSync(program, args, { cwd: root, stdio: 'inherit', env });
  if (status !== 0) giveUp(NAME, `"${title}" failed${error === undefined ? '' : `: ${error.message}`}`);
}

function timed(title, stage) {
  const startedAtMs = performance.now();
  const result = stage();
  times.push([title, performance.now() - startedAtMs]);
  return result;
}

function printTimes() {
  if (times.length === 0) return;
  const totalMs = times.reduce((sum, [, ms]) => sum + ms, 0);
  const rows = [...times, ['in total', totalMs]].map(([title, ms]) => `\n${(ms / 60_000).toFixed(1).padStart(8)} min  ${title}`);
  say(NAME, `the stages that have passed took:${rows.join('')}`);
}
