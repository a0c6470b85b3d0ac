/** The fields with which an operator accepts the doubts about one rerun. */
import type { ActionChoice } from '../../data/types.js';
import { count, IsolatedText } from '../../parts/text.js';

type Doubts = NonNullable<ActionChoice['doubts']>;

/** With more doubts than this, all steps are accepted together, and so are all signals. */
const MAX_SINGLE = 20;

export function EveryDoubt({ doubts }: { readonly doubts: Doubts }) {
  const wordFor = (name: string) => (doubts.length > MAX_SINGLE ? name.replace(/:.*/s, ':*') : name);
  const words = [...new Set(doubts.map(({ name }) => wordFor(name)))];
  return (
    <fieldset>
      <legend>The saga runs again only if you accept every doubt</legend>
      {words.map((word) => {
        const [first, ...others] = doubts.filter(({ name }) => wordFor(name) === word);
        return (
          <label key={word}>
            <input type="checkbox" name="accept" value={word} required />
            <span>
              <b>
                <IsolatedText>{word}</IsolatedText>
              </b>
              <small>
                <IsolatedText>{first?.detail ?? ''}</IsolatedText>
                {others.length > 0 && ` This also accepts ${count(others.length)} more.`}
              </small>
            </span>
          </label>
        );
      })}
    </fieldset>
  );
}
