/** Prints what has gone wrong at the top of `assent show`: the last error of the application's code, and open questions at a provider. */
import { EXTERNAL_OUTCOME_UNKNOWN, thrownInWords } from '@assent/protocol';
import type { timelineSchema } from '../../admin/timeline/timeline.feature.js';
import type { ResponseOf } from '../../rest/api/schemas.js';
import { heading, type Terminal } from '../command.js';

type Timeline = ResponseOf<typeof timelineSchema>;

export function printLastError(terminal: Terminal, { lastError }: Pick<Timeline, 'lastError'>): void {
  if (lastError === undefined) return;
  terminal.print('');
  terminal.print(heading(terminal, `Last error, in ${lastError.where}:`));
  for (const line of linesOf(lastError)) terminal.print(`  ${line}`);
}

/** The headline has the question of a parked op, but a step without a compensation has no op that could be parked. */
export function printOpenQuestions(terminal: Terminal, { summary }: Pick<Timeline, 'summary'>): void {
  for (const { kind, code, branch, message } of summary.waits)
    if (kind === 'mixed' && code === EXTERNAL_OUTCOME_UNKNOWN) terminal.print(`${branch}: ${message}`);
}

function linesOf({ message, error }: NonNullable<Timeline['lastError']>): readonly string[] {
  if (error === undefined) return [message];
  const { thrown } = error;
  if (thrown === undefined)
    return ["Search the service's log for the gid. The error appears here if the service sets errorDetails: 'sent'."];
  if (thrown.name === '***') return ['The error is masked, because it can contain personal data. Operators can read it.'];
  return [thrownInWords(thrown), ...(thrown.stack ?? []).map((frame) => `  ${frame}`)];
}
