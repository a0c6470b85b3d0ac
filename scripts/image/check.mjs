/** Builds the images of the Dockerfile and starts their programs, with the first container tool that works on this machine. */
import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { root } from '../root.mjs';
import { giveUp, say } from '../say.mjs';

const TOOLS = ['docker', 'podman', 'buildah'];
const ANSWER_WITHIN_MS = 60_000;
const IMAGES = [
  { repository: 'assent', options: [], programs: ['coordinator'] },
  { repository: 'assent-shop', options: ['--target', 'shop'], programs: ['order', 'inventory', 'payment', 'shipping'] },
];

/** Ends the script `name` if an image fails. Otherwise it returns a sentence that says what was checked. */
export function checkImages(name, version) {
  // Docker's client can be installed without an engine, and `info` then fails.
  const tool = TOOLS.find((one) => spawnSync(one, ['info'], { stdio: 'ignore', timeout: ANSWER_WITHIN_MS }).status === 0);
  if (tool === undefined) return 'the images were NOT built or started, because none of Docker, Podman and Buildah works here';
  const probe = readFileSync(new URL('probe.mjs', import.meta.url), 'utf8');
  for (const { repository, options, programs } of IMAGES) {
    const image = `${repository}:${version}`;
    say(name, `building ${image} with ${tool}`);
    if (!succeeds(tool, 'build', ...options, '--tag', image, '.')) giveUp(name, `${tool} could not build ${image}`);
    if (!runsNode(tool, image, ['--input-type=module', '--eval', probe, ...programs])) giveUp(name, `${image} does not start`);
  }
  return `built and started the images with ${tool}`;
}

function runsNode(tool, image, args) {
  if (tool !== 'buildah') return succeeds(tool, 'run', '--rm', '--entrypoint', 'node', image, ...args);
  const container = `assent-release-${process.pid}`;
  if (!succeeds(tool, 'from', '--pull-never', '--name', container, image)) return false;
  const hasRun = succeeds(tool, 'run', container, '--', 'node', ...args);
  return succeeds(tool, 'rm', container) && hasRun;
}

function succeeds(tool, ...args) {
  return spawnSync(tool, args, { cwd: root, stdio: ['ignore', 'inherit', 'inherit'] }).status === 0;
}
