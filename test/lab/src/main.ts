/** `npm run lab`: every known scheme of taking stock, under the same faults. */
import { parseArgs } from 'node:util';
import { redisIsInstalled } from '../../support/redis.js';
import { checksOf, mistakeIn } from './checks.js';
import { PrivateServers } from './private-servers.js';
import { writeReport } from './report.js';
import { atOnce } from './sale.js';
import type { Scheme } from './scheme.js';
import { type CheckName } from './scheme.js';
import { schemes, schemesNamed } from './schemes/index.js';
import { redisSchemes } from './schemes/redis.js';
import { type Speed, speedsOf } from './speed.js';

const help = `Usage: npm run lab -- [options]
  --quick         A fifth of the customers, and no measurement of speed
  --scheme A,B    Only these schemes
  --report        Write the measured speeds to test/lab/README.md
  --list          List the schemes, and the checks that must catch them`;

const QUICK = 0.2;
const SCHEMES_AT_ONCE = 6;

function say(line: string): void {
  process.stdout.write(`${line}\n`);
}

/** Returns the number of mistakes. */
async function judge(chosen: readonly Scheme[], scale: number, servers: PrivateServers): Promise<number> {
  let mistakes = 0;
  const run = async (scheme: Scheme, isChosen: (check: CheckName) => boolean) => {
    const checks = checksOf(scheme).filter(isChosen);
    if (checks.length === 0) return;
    const startedAt = performance.now();
    const addresses = await servers.addressesOf(scheme.name);
    const stock = await scheme.open(addresses);
    for (const check of checks) {
      const mistake = await mistakeIn({ scheme, servers: addresses, stock, scale, outage: servers }, check);
      if (mistake !== null) say(`MISTAKE: ${mistake}`);
      mistakes += mistake === null ? 0 : 1;
    }
    await stock.close();
    say(`${scheme.name.padEnd(20)} ${checks.join(' ')}, ${((performance.now() - startedAt) / 1_000).toFixed(1)} s`);
  };
  await atOnce(chosen, (scheme) => run(scheme, (check) => check !== 'server-killed'), SCHEMES_AT_ONCE);
  // All schemes use the same servers.
  for (const scheme of chosen) await run(scheme, (check) => check === 'server-killed');
  return mistakes;
}

async function measure(chosen: readonly Scheme[], servers: PrivateServers): Promise<readonly Speed[]> {
  const speeds: Speed[] = [];
  for (const scheme of chosen.filter(({ isInMemory }) => !isInMemory)) {
    const measured = await speedsOf(scheme, servers);
    const figures = measured.map(({ load, perSecond }) => `${load} ${Math.round(perSecond)}`.padEnd(20));
    say(`${scheme.name.padEnd(20)} orders a second: ${figures.join('')}`);
    speeds.push(...measured);
  }
  return speeds;
}

async function main(): Promise<void> {
  const { values } = parseArgs({
    options: {
      quick: { type: 'boolean', default: false },
      scheme: { type: 'string' },
      report: { type: 'boolean', default: false },
      list: { type: 'boolean', default: false },
      help: { type: 'boolean', default: false },
    },
  });
  if (values.help) return say(help);
  const named = values.scheme === undefined ? schemes : schemesNamed(values.scheme.split(','));
  if (values.list) return say(named.map(({ name, breaks }) => `${name.padEnd(20)} ${breaks.join(', ') || 'none'}`).join('\n'));
  // The command has said that Redis is missing.
  const chosen = named.filter((scheme) => redisIsInstalled() || !redisSchemes.includes(scheme));
  if (values.report && (values.quick || chosen.length < schemes.length)) throw new Error('--report needs a whole run of all schemes');
  const servers = await PrivateServers.start();
  try {
    const mistakes = await judge(chosen, values.quick ? QUICK : 1, servers);
    say(mistakes === 0 ? `All ${chosen.length} schemes break exactly the checks that they name.` : `${mistakes} mistakes`);
    process.exitCode = mistakes === 0 ? 0 : 1;
    const speeds = values.quick ? [] : await measure(chosen, servers);
    if (values.report && mistakes === 0) await writeReport(speeds);
  } finally {
    await servers.stop();
  }
}

// Servers have hooks on the exit of this process.
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) process.on(signal, () => process.exit(1));

main().catch((error: unknown) => {
  say(error instanceof Error ? error.message : String(error));
  process.exitCode = 2;
});
