/** The sagas that retention treats differently from other old transactions, because they wait on purpose or another saga needs them. */
import { readTransaction } from '@assent/engine';
import { continuedAs, type Transaction, view, withoutReferences } from '@assent/protocol';
import { GlobalTransactionEntity, withStoredSegments } from '@assent/store';
import { type EntityManager, type FindOptionsWhere, In, IsNull, Like } from 'typeorm';

/** Returns the child sagas whose parent is unfinished. The parent's next call would restart a purged child. Index: primary. */
export async function neededByParent(manager: EntityManager, gids: readonly string[]): Promise<ReadonlySet<string>> {
  const children = await sagasAmong(
    manager,
    gids.filter((gid) => gid.startsWith('child-')),
  );
  const parentOf = ({ definition }: Transaction) => definition.code?.parent?.gid ?? '';
  const unfinished = await unfinishedAmong(manager, children.map(parentOf));
  return new Set(children.filter((child) => unfinished.has(parentOf(child))).map(({ gid }) => gid));
}

/**
 * Returns the sagas that their chain still needs. One that has continued is never emptied, because it would then look like the end of its
 * chain. The first is deleted only after the last, so that its gid cannot start the chain again. Index: primary.
 */
export async function neededByChain(
  manager: EntityManager,
  gids: readonly string[],
  purge: 'empty' | 'delete',
): Promise<ReadonlySet<string>> {
  const continued = (await sagasAmong(manager, gids, '"successor":"')).filter((saga) => continuedAs(saga) !== undefined);
  const successors = await sagasAmong(
    manager,
    gids.filter((gid) => gid.startsWith('next-')),
  );
  // A hand-over that is repeated would start a purged successor again.
  const previousOf = ({ definition }: Transaction) => definition.code?.chain?.previous ?? '';
  const handingOver = await unfinishedAmong(manager, successors.map(previousOf));
  const latestOf = ({ definition }: Transaction) => definition.code?.latest?.gid ?? '';
  const stored = await gidsAmong(manager, purge === 'delete' ? continued.map(latestOf) : []);
  const kept = continued.filter((saga) => purge === 'empty' || stored.has(latestOf(saga)));
  return new Set([...kept, ...successors.filter((saga) => handingOver.has(previousOf(saga)))].map(({ gid }) => gid));
}

/** The undecided sagas that have a timer in the future, or that wait for a signal or an unfinished parent or child. Index: primary. */
export async function waitingOnPurpose(manager: EntityManager, gids: readonly string[], nowMs: number): Promise<ReadonlySet<string>> {
  const sagas = (await sagasAmong(manager, gids)).map((saga) => view(saga, 0, null, []));
  const waiting = new Set<string>();
  for (const { gid, waitsFor = [] } of sagas) {
    const isPatient = waitsFor.some(({ kind, untilMs }) => (untilMs === undefined ? kind === 'signal' : untilMs > nowMs));
    const relatives = waitsFor.flatMap((wait) => wait.gid ?? []);
    if (isPatient || (await unfinishedAmong(manager, relatives)).size > 0) waiting.add(gid);
  }
  return waiting;
}

/** Reads the sagas as code among these gids, without their stored texts (payloads and results). Skips unreadable rows. */
async function sagasAmong(manager: EntityManager, gids: readonly string[], containing = '"code":{"'): Promise<readonly Transaction[]> {
  if (gids.length === 0) return [];
  const rows = await manager.findBy(GlobalTransactionEntity, { gid: In([...gids]), pattern: 'saga', definition: Like(`%${containing}%`) });
  return (await withStoredSegments(manager, rows)).flatMap((row) => readTransaction(withoutReferences({ ...row, contentHash: '' })) ?? []);
}

function unfinishedAmong(manager: EntityManager, gids: readonly string[]): Promise<ReadonlySet<string>> {
  return gidsAmong(manager, gids, { finishedAtMs: IsNull() });
}

async function gidsAmong(
  manager: EntityManager,
  gids: readonly string[],
  where: FindOptionsWhere<GlobalTransactionEntity> = {},
): Promise<ReadonlySet<string>> {
  if (gids.length === 0) return new Set();
  const rows = await manager.find(GlobalTransactionEntity, {
    select: { gid: true },
    where: { gid: In([...gids]), ...where },
  });
  return new Set(rows.map(({ gid }) => gid));
}
