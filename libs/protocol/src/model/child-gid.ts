/** The gid of a child saga, which its parent's function can know before the child has started. */
import type { BranchId, Gid } from './definition.js';

/** The parameters of FNV-1a with 128 bits. */
const [FNV_OFFSET, FNV_PRIME] = [0x6c62272e07bb014262b821756295c58dn, 0x1000000000000000000013bn];

/**
 * Derives the gid of the child saga that a step starts. Stored sagas and barrier rows contain such gids, so the algorithm must never
 * change. The hash need not be cryptographic, because a parent accepts only a transaction that names it as its parent. The input is hashed
 * twice so that its last characters affect all digits.
 */
export function childGidOf(parent: Gid, step: BranchId): Gid {
  let hash = FNV_OFFSET;
  for (const character of `${step}/${parent}/`.repeat(2)) hash = BigInt.asUintN(128, (hash ^ BigInt(character.charCodeAt(0))) * FNV_PRIME);
  return `child-${hash.toString(16).padStart(32, '0')}`;
}
