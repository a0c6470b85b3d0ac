/** Tells the user of a command that selects by tag what its answer cannot show: the transactions with another spelling of that tag. */
import { doubtAboutTag } from '@assent/protocol';
import type { Terminal } from '../command.js';
import { safeJson } from '../table.js';

/** Like the warning below, it goes to standard error, because scripts read the output. */
export function noteExactTags(terminal: Terminal): void {
  terminal.complain('Note: case and spaces count in a tag, so this leaves out transactions that have it in another spelling.');
}

/** Warns of a tag such as `customer:$ID` with an unset variable. It is not refused, because stored transactions may have it. */
export function warnOfDoubtfulTag(terminal: Terminal, tag: string | undefined): void {
  const doubt = tag === undefined ? null : doubtAboutTag(tag);
  if (doubt !== null) terminal.complain(`Warning: the tag ${safeJson(JSON.stringify(tag))} ${doubt}. Check the values that it is made of.`);
}
