/** All schemes, in the order of test/lab/README.md. */
import type { Scheme } from '../scheme.js';
import { inventorySchemes } from './inventory.js';
import { redisSchemes } from './redis.js';
import { regionSchemes } from './regions.js';
import { sqlSchemes } from './sql.js';

export const schemes: readonly Scheme[] = [...inventorySchemes, ...sqlSchemes, ...redisSchemes, ...regionSchemes];

/** Those with these names. Throws an Error that names the unknown ones. */
export function schemesNamed(names: readonly string[]): readonly Scheme[] {
  const unknown = names.filter((name) => schemes.every((scheme) => scheme.name !== name));
  if (unknown.length > 0) throw new Error(`Unknown scheme ${unknown.join(', ')}. There are ${schemes.map(({ name }) => name).join(', ')}`);
  return schemes.filter(({ name }) => names.includes(name));
}
