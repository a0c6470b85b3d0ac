/** Backups of one database that are restored after all transactions have ended. The books must then be as before. */
import type { SimDatabase } from './database/sim-database.js';
import { setBack, setBackAndRecover } from './reconciliation/index.js';
import type { World } from './world.js';

/** The backup is taken at this share of the time with faults. */
const TAKEN_AT = [0.1, 1.3] as const;

/** Plans a backup. Returns a function for each way to restore and repair it. */
export function planRestore(world: World): readonly (() => Promise<void>)[] {
  const { timeline, size, services, database } = world;
  const random = world.fork('backup');
  const atMs = random.between(...TAKEN_AT) * size.troubleMs;
  if (size.restores === 'coordinators') {
    let restore: ReturnType<SimDatabase['snapshot']> = () => [];
    timeline.after(atMs, () => {
      restore = database.snapshot();
    });
    return [() => restoreCoordinators(world, restore)];
  }
  const service = random.pick([...services.values()]);
  let restore: () => void = () => undefined;
  timeline.after(atMs, () => {
    restore = service.database.snapshot();
  });
  return [() => setBack(service, restore, world), () => setBackAndRecover(service, restore, world)];
}

/** As the runbook says: no coordinator runs, undecided transactions are deleted, and each service begins its transactions again. */
function restoreCoordinators(world: World, restore: ReturnType<SimDatabase['snapshot']>): Promise<void> {
  const { nodes, database, durable, marks } = world;
  for (const node of nodes) node.crash();
  restore();
  const undecided = durable.gids.filter((gid) => durable.row(gid)!.status === 'active');
  if (undecided.length > 0) marks.reach('undecided transactions deleted');
  database.delete(undecided);
  return world.sendAgain();
}
