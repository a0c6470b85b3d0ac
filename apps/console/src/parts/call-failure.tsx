/** Shows why a call has failed: the error that the service's own code has thrown, or else where to find it. */
import type { ParticipantError } from '../data/types.js';
import { withVisibleDirections } from './json.js';
import { IsolatedText } from './text.js';

interface FailedCall {
  readonly error?: ParticipantError | undefined;
  readonly message: string;
  readonly participant: string | null;
}

export function CallFailure({ wait: { error, message, participant } }: { readonly wait: FailedCall }) {
  const thrown = error?.thrown;
  if (thrown?.name === '***') return <span>The error is masked, because it can contain personal data. Operators can read it.</span>;
  if (thrown !== undefined)
    return (
      <code className="thrown">
        <IsolatedText>{withVisibleDirections(`${thrown.name}: ${thrown.message}`)}</IsolatedText>
      </code>
    );
  if (error?.code !== 'internal') return <IsolatedText>{message}</IsolatedText>;
  return (
    <span>
      To find the error, search the log of {participant} for the gid. It appears here if the service sets <code>errorDetails: 'sent'</code>.
    </span>
  );
}
