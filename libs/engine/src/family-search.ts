/**
 * Finds the ancestors and descendants of sagas for lists and timelines. It follows the links in their definitions by primary key, so that
 * families need no column or index, which every write would pay for.
 */
import { type Definition, shippedPolicies, view, withoutReferences } from '@assent/protocol';
import { loadWith } from './rows.js';
import type { FoundTransaction, Relative, TransactionSearch } from './transaction-search.js';

type Relatives = Pick<TransactionSearch, 'relativesOf'>;

export interface FoundDescendant extends Relative {
  /** The saga from which the search started, and the ids of the steps that lead from there to this one. */
  readonly ancestor: string;
  readonly path: readonly string[];
}

export interface FamilyLimits {
  /** Every query counts as a full one, which also limits how far a chain of continued sagas is followed. */
  readonly maxRows: number;
  readonly maxDepth?: number;
}

/** The number of gids in one statement. */
export const GIDS_AT_ONCE = 500;

/** Finds the descendants of each of these sagas, nearest first. Beyond `maxRows`, the rest is left out. */
export async function descendantsOf(search: Relatives, gids: readonly string[], limits: FamilyLimits): Promise<readonly FoundDescendant[]> {
  const { maxRows, maxDepth = Number.POSITIVE_INFINITY } = limits;
  const queue: Link[] = gids.map((gid) => ({ gid, ancestor: gid, path: [] }));
  const seen = new Set<string>();
  const found: FoundDescendant[] = [];
  for (let rows = 0; queue.length > 0 && rows < maxRows; rows += GIDS_AT_ONCE) {
    const links = queue.splice(0, GIDS_AT_ONCE);
    const read = await search.relativesOf(links.map(({ gid }) => gid));
    for (const { gid, ancestor, path, parent, createdBy } of links) {
      const one = read.get(gid);
      if (one === undefined || seen.has(`${ancestor} ${gid}`)) continue;
      // Anyone can start a transaction under the gid that a child or a successor would get.
      if (parent !== undefined && (one.parent !== parent || one.createdBy !== createdBy)) continue;
      seen.add(`${ancestor} ${gid}`);
      if (path.length > 0) found.push({ ...one, ancestor, path });
      const from = { ancestor, createdBy: one.createdBy };
      const unseen = one.chain.filter((other) => !seen.has(`${ancestor} ${other}`));
      queue.push(...unseen.map((other) => ({ ...from, gid: other, path, parent: one.parent })));
      if (path.length < maxDepth)
        queue.push(...one.children.map((child) => ({ ...from, gid: child.gid, path: [...path, child.step], parent: gid })));
    }
  }
  return found;
}

/** A saga that has yet to be read. `parent` and `createdBy` are what it must have to belong to the family. */
type Link = Pick<FoundDescendant, 'gid' | 'ancestor' | 'path'> & Partial<Pick<Relative, 'parent' | 'createdBy'>>;

/** Deeper than sagas can nest. */
const MAX_GENERATIONS = 8;

/** Maps each child saga among these transactions to its most distant ancestor that retention has not deleted. */
export async function rootsOf(search: Relatives, gids: readonly string[]): Promise<ReadonlyMap<string, Relative>> {
  const roots = new Map<string, Relative>();
  let climbing = gids.map((gid) => ({ gid, at: gid }));
  for (let level = 0; level < MAX_GENERATIONS && climbing.length > 0; level += 1) {
    const read = await search.relativesOf([...new Set(climbing.map(({ at }) => at))]);
    climbing = climbing.flatMap(({ gid, at }) => {
      const one = read.get(at);
      if (one !== undefined && at !== gid) roots.set(gid, one);
      return one?.parent ? [{ gid, at: one.parent }] : [];
    });
  }
  return roots;
}

/** Reads the links to other sagas from the column `definition`. */
export function linksIn(definition: string): Pick<Relative, 'children' | 'chain'> {
  const { branches, code } = JSON.parse(definition) as Definition;
  const chain = [code?.latest?.gid, branches.at(-1)?.successor, code?.chain?.previous].filter((gid) => gid !== undefined);
  return { children: branches.flatMap(({ id, child }) => (child === undefined ? [] : [{ step: id, gid: child }])), chain };
}

/** True if the saga is now waiting for a signal with this name. What it waits for depends neither on its policy nor on its payloads. */
export function awaitsSignal(row: Omit<FoundTransaction, 'attention' | 'branchesLeftOut'>, name: string): boolean {
  const { waitsFor = [] } = view(loadWith(withoutReferences(row), shippedPolicies[0]!), row.version, row.finishedAtMs, []);
  return waitsFor.some((wait) => wait.kind === 'signal' && wait.name === name);
}
