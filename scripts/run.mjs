/**
 * Runs a command of `scripts/commands`, such as `node scripts/run.mjs test`. Imports it only after the check of Node's version, and uses no
 * packages, because they may not be installed yet.
 */
import { requireNode } from './node-version.mjs';
import { giveUp } from './say.mjs';

/** Options of the commands. Without `--` before them, npm keeps them, and the command would run as if they had not been given. */
const OPTIONS =
  'attention branch ci-passed cluster code dry-run from json limit list nats nodes once outcome part participant payload policy port publish quick reason sample scenario seed server status times url workers';

requireNode();
// Commands and the programs that they import read their arguments from `process.argv`.
const [command] = process.argv.splice(2, 1);
// npm itself runs `prepare`, with its own options.
if (command !== 'prepare') {
  const kept = OPTIONS.split(' ').filter((name) => process.env[`npm_config_${name.replace('-', '_')}`] !== undefined);
  const script = process.env.npm_lifecycle_event;
  if (kept.length > 0)
    giveUp(command, `npm has kept --${kept[0]} for itself. Write -- before the options: npm run ${script} -- --${kept[0]}`);
}
import(`./commands/${command}.mjs`).then(({ run }) => run(process.argv.slice(2)));
