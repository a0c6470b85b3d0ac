/** Shows how many events of a participant wait for an operator, since when, and the command that lists them. */
import type { DeadLetters } from '../data/types.js';
import { count, Moment, Since } from './text.js';

export function areWaiting({ failed, held }: DeadLetters): boolean {
  return (failed ?? 0) + (held ?? 0) > 0;
}

const NOT_COUNTED = {
  current: '',
  unavailable: 'The service is paused or has not responded.',
  unsupported: 'The service consumes no events, or its library does not report them.',
} as const;

export function DeadLetterCounts({ letters, asOf }: { readonly letters: DeadLetters; readonly asOf: string }) {
  const { state, failed, held, since, countedAt, command } = letters;
  const isWaiting = areWaiting(letters);
  return (
    <div className="letters">
      {isWaiting ? <b>{`${count(failed ?? 0)} failed, ${count(held ?? 0)} held`}</b> : countedAt === null ? 'not known' : 'none'}
      {since !== null && (
        <>
          {' since '}
          <Moment at={since} asOf={asOf} to="minute" />, for <Since at={since} asOf={asOf} />
        </>
      )}
      {state !== 'current' && (
        <small>
          {NOT_COUNTED[state]}
          {countedAt !== null && (
            <>
              {' Last counted at '}
              <Moment at={countedAt} asOf={asOf} />.
            </>
          )}
        </small>
      )}
      {isWaiting && (
        <>
          <code>{command}</code>
          <small>Set ASSENT_OPERATOR_KEY to the operatorKey of the service.</small>
        </>
      )}
    </div>
  );
}
