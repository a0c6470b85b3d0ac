/** Shows the details that a participant or a saga function has added to its rejection. */
import type { Call } from '../../data/types.js';
import { withVisibleDirections } from '../../parts/json.js';
import { IsolatedText } from '../../parts/text.js';

export function RejectionDetails({ call }: { readonly call: Call | null | undefined }) {
  if (call?.details === undefined) return null;
  return (
    <code className="rejection-details" title="Details of the rejection">
      <IsolatedText>{withVisibleDirections(JSON.stringify(call.details))}</IsolatedText>
    </code>
  );
}
