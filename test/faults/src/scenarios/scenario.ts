/** What a scenario is: a name, what it does to the shop, and what it found. */
import { execFileSync } from 'node:child_process';
import { isMysql, isPostgres, serverTitle } from '../../../support/chosen-server.js';
import { type Campaign, runCampaign, type Shops } from '../campaign/index.js';
import type { Findings } from '../findings.js';
import { type Dialect, PreviousBuild } from '../stack/index.js';

export interface Scenario {
  readonly name: string;
  /** One sentence. */
  readonly title: string;
  /** Why this machine cannot run it; absent or `null` when it can. It must fetch what the scenario needs, with `whyMissing`. */
  readonly unable?: () => string | null;
  /** Set if it makes a database lose commits, so that an alarm about that is not a false one. */
  readonly losesCommits?: true;
  /** `scale` shrinks the work: 1 is the whole of it. */
  run(scale: number, shops: Shops): Promise<Findings>;
}

/** The database in the words of a title. */
export function databaseTitle(dialect: Dialect): string {
  return dialect === 'sqlite' ? 'SQLite' : serverTitle;
}

type Need =
  | 'mariadb'
  | 'mysql'
  | 'postgres'
  | 'galera'
  | 'nats'
  | 'kafka'
  | 'rabbitmq'
  | 'nginx'
  | 'mongodb'
  | 'mongoose'
  | 'stripe'
  | 'database-clients'
  | 'broker-clients';

/** Why each need that was asked for cannot be met, or an empty text if it is met. */
const obstacles = new Map<Need, string>();

/** Fetches those of these programs and packages that are not installed, up to the first one that this machine cannot get. */
export function whyMissing(...needs: readonly Need[]): string | null {
  for (const need of needs) {
    const args = ['scripts/provide-for-faults.mjs', need];
    const obstacle =
      obstacles.get(need) ?? execFileSync(process.execPath, args, { encoding: 'utf8', stdio: ['ignore', 'pipe', 'inherit'] });
    obstacles.set(need, obstacle);
    if (obstacle !== '') return `it needs ${obstacle}`;
  }
  return null;
}

/** For scenarios on the chosen SQL server. Throws if it is missing, because a campaign would pass with most of its scenarios skipped. */
export function whyNoServer(): string | null {
  const reason = whyMissing(isMysql ? 'mysql' : 'mariadb') ?? (isPostgres ? whyMissing('postgres') : null);
  if (reason !== null) throw new Error(`The campaign cannot run, because ${reason}. Install it and try again.`);
  return null;
}

/** For scenarios with events. */
export function whyNoEvents(): string | null {
  return whyMissing('nats') ?? whyNoServer();
}

/** For scenarios with the services of examples/payments. */
export function whyNoPayments(): string | null {
  return whyMissing('stripe') ?? whyNoServer();
}

/** For scenarios with XA branches. */
export function whyNoXa(): string | null {
  return isMysql ? whyNoServer() : 'XA branches need --server mysql';
}

/** A scenario that is a campaign. */
export function campaign(name: string, title: string, course: Campaign): Scenario {
  return { name, title, unable: whyNoServer, run: (scale, shops) => runCampaign(course, scale, shops) };
}

export function whyNoHistory(): string | null {
  return PreviousBuild.released() === null ? 'it needs the history of the repository (git, and not a shallow clone)' : null;
}
