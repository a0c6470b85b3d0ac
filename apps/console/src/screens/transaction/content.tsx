/** The Content panel: the transaction's tags and times, and a button that reveals payloads and results once the user gives a reason. */
import { Link } from 'wouter';
import type { Transaction } from '../../data/types.js';
import { hasLocalTransaction } from '../../parts/branch-name.js';
import { withVisibleDirections } from '../../parts/json.js';
import { Fact, Panel } from '../../parts/panels.js';
import { IsolatedText, Moment } from '../../parts/text.js';
import { EraseButton } from './erase-button.js';
import { PayloadsButton } from './payloads-button.js';

/** `asOf` is the time of the response. Times on the same day are shown without their date. */
export function Content({ tx, asOf }: { readonly tx: Transaction; readonly asOf: string | undefined }) {
  const { driver, deadlineAt, decision, finishedAt, branches, code } = tx;
  const hasValues = !tx.erased && (branches.length > 0 || code !== undefined);
  const hasPivot = hasLocalTransaction(tx);
  return (
    <Panel title="Content">
      <dl className="facts">
        {tx.tags !== undefined && <TagsFact tags={tx.tags} />}
        <Fact term="Begun">
          <Moment at={tx.createdAt} asOf={asOf} />, driven by {driver === 'coordinator' && !hasPivot ? 'the coordinator' : 'its initiator'}
        </Fact>
        {typeof deadlineAt === 'string' && (
          <Fact term="Deadline">
            <Moment at={deadlineAt} asOf={asOf} />
            {(hasPivot || decision !== null) && `, without effect after the ${hasPivot ? 'pivot' : 'decision'}`}
          </Fact>
        )}
        {decision?.reason !== undefined && (
          <Fact term="Abort code">
            <code>{decision.reason.code}</code>
          </Fact>
        )}
        {typeof finishedAt === 'string' && (
          <Fact term="Ended">
            <Moment at={finishedAt} asOf={asOf} />
          </Fact>
        )}
        {code?.parent !== undefined && (
          <Fact term="Parent">
            <Link href={`/transactions/${code.parent.gid}`}>{code.parent.gid}</Link>, as its step {code.parent.step}
          </Fact>
        )}
        <CodeFacts tx={tx} />
        {tx.progress !== undefined && (
          <Fact term="Progress">
            <code>
              <IsolatedText>{withVisibleDirections(JSON.stringify(tx.progress))}</IsolatedText>
            </code>
          </Fact>
        )}
        {hasValues && <Fact term="Payloads and results">••••••</Fact>}
        {tx.erased && <Fact term="Payloads and results">Erased by an admin</Fact>}
      </dl>
      {hasValues && <PayloadsButton tx={tx} />}
      {typeof finishedAt === 'string' && !tx.erased && (
        <p className="hint">
          <EraseButton tx={tx} />
        </p>
      )}
    </Panel>
  );
}

function TagsFact({ tags }: { readonly tags: readonly string[] }) {
  return (
    <Fact term="Tags">
      {tags.map((tag) => (
        <div key={tag}>
          <Link href={`/transactions?tag=${encodeURIComponent(tag)}`}>
            <IsolatedText>{tag}</IsolatedText>
          </Link>
        </div>
      ))}
    </Fact>
  );
}

function CodeFacts({ tx: { code, chain, continuedAs, waitsFor = [] } }: { readonly tx: Transaction }) {
  const successor = code?.latest ?? continuedAs;
  return (
    <>
      {chain !== undefined && (
        <Fact term="Chain">
          Saga {chain.number} of <Link href={`/transactions/${chain.first}`}>{chain.first}</Link>
        </Fact>
      )}
      {successor !== undefined && (
        <Fact term="Continued as">
          <Link href={`/transactions/${successor}`}>{successor}</Link>
        </Fact>
      )}
      {code?.version !== undefined && <Fact term="Function">Version {code.version} or later</Fact>}
      {waitsFor
        .filter(({ kind }) => kind === 'held')
        .map(({ id, reason }) => (
          <Fact key={id} term="Held back">
            <IsolatedText>{`${id}: ${reason}`}</IsolatedText>
          </Fact>
        ))}
    </>
  );
}
