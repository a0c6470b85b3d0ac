/** The release script, in a temporary repository and with stand-ins for npm, `.ci/run` and the container tools that record their calls. */
import { spawnSync } from 'node:child_process';
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { describeInMatrix } from '../support/databases.js';

/** Works only if it is named in TOOLS, and fails at the command FAILS. */
const CONTAINER_TOOL = `#!/bin/sh
tool=$(basename "$0")
if [ "$1" = info ]; then echo "$TOOLS" | grep -q "$tool"; exit; fi
echo "$tool $1" >> calls
[ "$1" != "$FAILS" ]
`;
const FILES = {
  'package.json': '{ "version": "1.2.3" }',
  'package-lock.json': '{ "version": "1.2.3" }',
  'CHANGELOG.md': '# Changelog\n\n## 1.2.3\n',
  'deploy/helm/Chart.yaml': 'version: 1.2.3\nappVersion: 1.2.3\n',
  '.gitignore': 'calls\n',
  '.gitconfig': '[user]\nname = test\nemail = test@example.com\n',
  'programs/npm': '#!/bin/sh\necho "$*" >> calls\n[ "$*" != "$FAILS" ] || exit 1\nif [ "$2" = test:marked ]; then eval "$TESTS"; fi\n',
  '.ci/run': 'echo ".ci/run$ASSENT_TEST_DATABASES$ASSENT_TEST_STORE" >> calls\n[ "$FAILS" != .ci/run ]\n',
  'programs/docker': CONTAINER_TOOL,
  'programs/podman': CONTAINER_TOOL,
  'programs/buildah': CONTAINER_TOOL,
  calls: '',
};
const RELEASE = `"${process.execPath}" scripts/run.mjs release`;
const BUILD = ['run docs -- build', 'run pack'];
const AFTER_CI = ['run test:marked', 'run test:postgres', 'run sim:mutants', 'run pack'];
const CHECKS = ['.ci/run', ...AFTER_CI];
const PUBLISH = ['', '-participant', '-client', '-testing'].map((name) => `publish ./dist/packages/assent${name}-1.2.3.tgz`);
let folder: string;

function shell(command: string) {
  const env = { HOME: folder, PATH: `${folder}/programs:${process.env.PATH}` };
  return spawnSync(command, { cwd: folder, shell: true, encoding: 'utf8', env });
}

const calls = () => readFileSync(join(folder, 'calls'), 'utf8').split('\n').slice(0, -1);
const tags = () => shell('git tag --points-at HEAD').stdout.trim();

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'assent-release-'));
  cpSync('scripts', join(folder, 'scripts'), { recursive: true });
  for (const [file, text] of Object.entries(FILES)) {
    mkdirSync(dirname(join(folder, file)), { recursive: true });
    writeFileSync(join(folder, file), text, { mode: 0o755 });
  }
  shell('git init && git add . && git commit -m first');
});
afterEach(() => rmSync(folder, { recursive: true }));

describe('a release', () => {
  it.each([
    ['', [...BUILD, ...CHECKS], 'v1.2.3'],
    ['--publish', ['whoami', ...BUILD, ...CHECKS, ...PUBLISH], 'v1.2.3'],
    ['--dry-run', BUILD, ''],
  ])('runs its steps in order with the option "%s", and can be repeated', (option, expected, tag) => {
    expect(shell(`${RELEASE} ${option}`).status).toBe(0);
    expect([calls(), tags()]).toEqual([expected, tag]);
    expect(shell(`${RELEASE} ${option}`).status).toBe(0);
  });
});

describeInMatrix('a release', () => {
  it('skips .ci/run if it has passed on this commit', () => {
    expect(shell(`${RELEASE} --ci-passed $(git rev-parse --short HEAD)`).status).toBe(0);
    expect([calls(), tags()]).toEqual([[...BUILD, ...AFTER_CI], 'v1.2.3']);
  });

  it.each([
    ['--ci-passed $(git rev-parse HEAD~)', 'but the current commit is'],
    ['--ci-passed HEAD', 'but the current commit is'],
    ['--ci-passed=', 'but the current commit is'],
    ['--ci-passed', 'Usage'],
    ['--publish --dry-run', 'Usage'],
  ])('refuses the options %s before it starts', (options, message) => {
    shell('git commit --allow-empty -m next');
    expect(shell(`${RELEASE} ${options}`)).toMatchObject({ status: 1, stderr: expect.stringContaining(message) });
    expect(calls()).toEqual([]);
  });

  it("does not let the caller's variables narrow the tests", () => {
    shell(`ASSENT_TEST_DATABASES=main ASSENT_TEST_STORE=postgres ${RELEASE}`);
    expect(calls()).toEqual([...BUILD, ...CHECKS]);
  });

  it('prints the time of each stage that has passed, also after a failure', () => {
    const { stderr } = shell(`FAILS="run test:postgres" ${RELEASE}`);
    const stages = stderr.match(/(?<=\d\.\d min {2}).+/g);
    expect(stages).toEqual(['npm run docs -- build', 'npm run pack', 'the images', '.ci/run', 'npm run test:marked', 'in total']);
  });

  it('names the remaining commands if the registry refuses a package', () => {
    const { status, stderr } = shell(`FAILS="${PUBLISH[2]}" ${RELEASE} --publish`);
    expect(status).toBe(1);
    expect(stderr.match(/publish \S+\.tgz/g)).toEqual(PUBLISH.slice(2));
  });

  it.each([
    ['docker,podman', ['docker build', 'docker run'], 'started the images with docker'],
    ['podman,buildah', ['podman build', 'podman run'], 'started the images with podman'],
    ['buildah', ['buildah build', 'buildah from', 'buildah run', 'buildah rm'], 'started the images with buildah'],
    ['', [], 'the images were NOT built'],
  ])('says whether it has built and started both images with the tools "%s"', (tools, steps, report) => {
    const { stdout, stderr } = shell(`TOOLS=${tools} ${RELEASE}`);
    expect(calls()).toEqual([...BUILD, ...steps, ...steps, ...CHECKS]);
    expect(stdout + stderr).toContain(report);
  });

  it.each([
    ['an image cannot be built', 'TOOLS=docker FAILS=build', 'docker could not build assent:1.2.3'],
    ['an image does not start', 'TOOLS=buildah FAILS=run', 'assent:1.2.3 does not start'],
    ['a file is not committed', 'touch notes;', '?? notes'],
    ['the changelog lacks the version', 'echo "## Unreleased" > CHANGELOG.md;', 'CHANGELOG.md has the version Unreleased'],
    ['the version is already released', 'git tag v1.2.3; git commit --allow-empty -m next;', 'already names another commit'],
    ['.ci/run fails', 'FAILS=.ci/run', '".ci/run" failed'],
    ['a test fails', 'TESTS=false', '"npm run test:marked" failed'],
    ['a commit is made during the tests', 'TESTS="git commit --allow-empty -m next"', 'changed during the checks'],
  ])('is neither tagged nor published if %s', (_case, before, message) => {
    expect(shell(`${before} ${RELEASE} --publish`)).toMatchObject({ status: 1, stderr: expect.stringContaining(message) });
    expect([calls().filter((call) => call.startsWith('publish')), tags()]).toEqual([[], '']);
  });
});
