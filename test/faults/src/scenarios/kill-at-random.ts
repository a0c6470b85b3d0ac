/** Kills one process after the other at random, and starts it again at once. */
import { seededRandom } from '../../../support/random.js';
import type { ServiceProcess, ShopStack } from '../stack/index.js';

/** A process, and how its kills are counted. */
export type Victim = readonly [kind: string, killAndStart: () => Promise<void>];

const betweenKillsMs = { min: 500, max: 6_000 };

/** Throws the first error of a victim at the end, because the customers wait until all processes run again. */
export async function killAtRandom(victims: readonly Victim[], isBusy: () => boolean): Promise<Record<string, number>> {
  const random = seededRandom(171);
  const harms: Record<string, number> = {};
  const errors: unknown[] = [];
  while (isBusy()) {
    const [kind, killAndStartOne] = victims[Math.floor(random() * victims.length)]!;
    await killAndStartOne().catch((error: unknown) => errors.push(error));
    harms[kind] = (harms[kind] ?? 0) + 1;
    await new Promise((resolve) => setTimeout(resolve, betweenKillsMs.min + random() * (betweenKillsMs.max - betweenKillsMs.min)));
  }
  if (errors.length > 0) throw errors[0];
  return harms;
}

/** Coordinator and services of a checkout. */
export function servicesOf({ coordinator, inventory, payment, order }: ShopStack): readonly Victim[] {
  return [
    ['coordinator killed', () => killAndStart(coordinator)],
    ['participant killed', () => killAndStart(inventory)],
    ['participant killed', () => killAndStart(payment)],
    ['order service killed', () => killAndStart(order)],
  ];
}

export function databaseOf({ database }: ShopStack): Victim {
  return [
    'database killed',
    async () => {
      await database.killHard();
      await database.restart();
    },
  ];
}

export function natsOf({ nats }: ShopStack): Victim {
  return [
    'NATS server killed',
    async () => {
      await nats.kill();
      await nats.restart();
    },
  ];
}

/** Throws if the process had ended by itself, once it runs again. */
export async function killAndStart(service: ServiceProcess): Promise<void> {
  const { end } = service;
  await service.killHard();
  await service.start();
  if (end !== null) throw new Error(end);
}
