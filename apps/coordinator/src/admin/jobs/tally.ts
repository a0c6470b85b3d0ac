/** Counts the transactions of a job by a name, such as a doubt or an error code, and keeps the first example of each. */
import { count, flag, partialObject, text } from '../../rest/api/schemas.js';

interface Counted {
  readonly count: number;
  readonly example: string;
  readonly detail: string;
  readonly accepted?: boolean;
}

/** The ids of steps can differ for each saga, so the number of names needs a limit. */
const MAX_NAMES = 100;

export const tallySchema = (description: string) =>
  ({
    type: 'object',
    description: `${description} Only the ${MAX_NAMES} largest groups are listed.`,
    additionalProperties: partialObject(['accepted'], {
      count,
      example: { ...text, description: 'The gid of one of them.' },
      detail: { ...text, description: 'The reason for that one.' },
      accepted: { ...flag, description: 'Whether `accept` covers this doubt.' },
    }),
  }) as const;

export class Tally {
  private readonly groups = new Map<string, Counted>();

  add(name: string, more: Counted): void {
    const known = this.groups.get(name);
    this.groups.set(name, known === undefined ? more : { ...known, count: known.count + more.count });
  }

  largest(): Readonly<Record<string, Counted>> {
    return Object.fromEntries([...this.groups].sort(([, a], [, b]) => b.count - a.count).slice(0, MAX_NAMES));
  }
}
