/**
 * A service's PostgreSQL loses its synchronous standby under load. A restart or cancelled waits then expose the commits that only the
 * primary has, and the coordinator retries their calls. Finally, the standby is promoted without those commits.
 */
import { setTimeout as pause } from 'node:timers/promises';
import type { Warehouses } from '../stack/index.js';
import { warehouseScenario } from './three-databases.js';

/** Long enough for the coordinator to repeat a call whose request has timed out after 3 s. */
const exposedMs = 5_000;
const healthyMs = 10_000;
const pollMs = 50;

async function failOverRepeatedly({ postgres }: Warehouses, isBusy: () => boolean): Promise<Record<string, number>> {
  const harms = { 'standby killed': 0, 'primary killed and restarted': 0, 'wait cancelled': 0, 'primary killed': 0 };
  for (let round = 0; isBusy(); round += 1) {
    await postgres.standby.kill();
    harms['standby killed'] += 1;
    while (isBusy() && (await postgres.waitingCommits()) === 0) await pause(pollMs);
    await postgres.restartPrimary();
    harms['primary killed and restarted'] += 1;
    for (let waitedMs = 0; waitedMs < exposedMs; waitedMs += pollMs) {
      if (round % 2 === 0) harms['wait cancelled'] += await postgres.cancelWaits();
      await pause(pollMs);
    }
    await postgres.failOver();
    harms['primary killed'] += 1;
    for (let waitedMs = 0; waitedMs < healthyMs && isBusy(); waitedMs += pollMs) await pause(pollMs);
  }
  return harms;
}

const faults = { prepare: ({ postgres }: Warehouses) => postgres.addStandby(), inject: failOverRepeatedly };
const course = 'whose PostgreSQL loses its synchronous standby, restarts, and is then replaced by that standby';

export const absentStandbyScenarios = [
  warehouseScenario('absent-standby', `5,000 orders over a service with TypeORM ${course}`, 'typeorm', faults),
  warehouseScenario('absent-standby-prisma', `5,000 orders over a service with Prisma ${course}`, 'mixed', faults),
];
