/** The fields of a rerun job's dialog, with which an operator accepts the doubts that its dry run has found. */
import type { JobPreview } from '../../data/types.js';
import { TextField } from '../../parts/fields.js';
import { count, IsolatedText, shortId } from '../../parts/text.js';

export function DoubtFields({ doubts = {} }: { readonly doubts?: JobPreview['doubts'] }) {
  const found = Object.entries(doubts);
  return (
    <>
      <p>Even without a doubt, an order may be fulfilled, cancelled or on hold. Check your own data.</p>
      {found.length > 0 && (
        <fieldset>
          <legend>A saga is skipped unless you accept all its doubts</legend>
          {found.map(([name, { count: sagas, example, detail = '' }]) => (
            <label key={name}>
              <input type="checkbox" name="accept" value={name} />
              <span>
                <b>
                  <IsolatedText>{name}</IsolatedText>
                </b>{' '}
                in {count(sagas)} {sagas === 1 ? 'saga' : 'sagas'}
                <small>
                  For example, {shortId(example)}: <IsolatedText>{detail}</IsolatedText>
                </small>
              </span>
            </label>
          ))}
        </fieldset>
      )}
      <TextField label="Other doubts to accept" name="accept" help="Separate them with commas, as in: lock, step:mail-*" isOptional />
    </>
  );
}
