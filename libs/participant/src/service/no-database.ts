/** How a participant refuses what needs a database, or an SQL database, that it lacks. */

import { deferred } from '../core/deferred.js';
import type { Storage } from './ports.js';

export function needsDatabase(what: string): Error {
  return new Error(
    `${what} needs a database. Set the option "database" of the participant; without it, only saga functions can be declared.`,
  );
}

/** Returns the error for a feature that is written in SQL, on a storage that has none. */
export function needsSql({ database }: Pick<Storage, 'database'>, what: string): Error {
  if (database === 'absent') return needsDatabase(what);
  return new Error(`${what} needs an SQL database, but this participant uses MongoDB (docs/guides/mongodb.md#limits).`);
}

/** Stands in for an object with asynchronous methods, each of which then rejects. */
export function refusing<Missing extends object>(refusal: () => Error): Missing {
  return deferred<Missing>(() => Promise.reject(refusal()));
}
