/** Finds the people who could act as a principal, because they have created its API keys. Two-person approval counts them as one. */
import { type ApiKeyTable, COMMAND_LINE, LOCAL_PRINCIPAL, personOf } from '../../rest/access/index.js';

/** Creators of API keys that are not one person: the command line, and all callers while access control is off. */
const NO_PERSON: ReadonlySet<string> = new Set([COMMAND_LINE, LOCAL_PRINCIPAL.name]);

/** How long a revoked key still counts as usable, because node clocks differ and a node accepts the key for a few more seconds. */
const STILL_USED_MS = 3_600_000;

/**
 * Returns everyone who could have acted as this principal since the request was made (`sinceMs`): the principal, the creators of its keys,
 * their keys' creators, and so on. Keys revoked since then count too, because a person could use a key and then revoke it.
 */
export async function peopleOf(principal: string, sinceMs: number, keys: Pick<ApiKeyTable, 'creatorsOf'>): Promise<ReadonlySet<string>> {
  const people = new Set([personOf(principal)]);
  const unchecked = [principal];
  for (let name = unchecked.pop(); name !== undefined; name = unchecked.pop()) {
    // A creator's keys count no matter when they were revoked, because any of them may have been used to create the principal's key.
    for (const creator of await keys.creatorsOf(name, name === principal ? sinceMs - STILL_USED_MS : 0)) {
      if (NO_PERSON.has(creator) || people.has(personOf(creator))) continue;
      people.add(personOf(creator));
      unchecked.push(creator);
    }
  }
  return people;
}
