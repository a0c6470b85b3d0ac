/** Previews what the action of an approval request would do now, so that the approver can judge it. */
import { useState } from 'react';
import { useLive } from '../../data/live.js';
import type { ApprovalDetail, ApprovalPreview } from '../../data/types.js';
import { branchEffect } from '../../parts/action-words.js';
import { type Effect, Effects, pauseWords } from '../../parts/effects.js';
import { indentedJson } from '../../parts/json.js';
import { Answer } from '../../parts/panels.js';
import { count, IsolatedText } from '../../parts/text.js';

export function RequestPreview({ id, isOpen }: { readonly id: string; readonly isOpen: boolean }) {
  const [isRead, read] = useState(isOpen);
  return (
    <details open={isOpen} onToggle={({ currentTarget }) => currentTarget.open && read(true)}>
      <summary>What it would do now</summary>
      {isRead && <Preview id={id} />}
    </details>
  );
}

/** Loads an approval request, with a preview of its current effect. */
export function useApproval(id: string) {
  return useLive<ApprovalDetail>(`v1/approvals/${encodeURIComponent(id)}`, 10_000);
}

function Preview({ id }: { readonly id: string }) {
  const detail = useApproval(id);
  return (
    <Answer query={detail}>
      {({ now, action, parameters }) => {
        if (now === null) return <p>The request is no longer pending.</p>;
        if ('problem' in now)
          return (
            <p data-tone="bad">
              <b>It would be rejected now:</b> <IsolatedText>{now.problem.detail}</IsolatedText>
            </p>
          );
        const payloads = Object.entries(now.preview.payloads ?? {});
        return (
          <div className="preview">
            {now.preview.consequence !== undefined && <p>{now.preview.consequence}</p>}
            <Effects effects={effectsOf(now.preview, branchEffect({ action, parameters }))} />
            {'result' in parameters && (
              <details open>
                <summary>Result</summary>
                <pre>{indentedJson(JSON.stringify(parameters.result))}</pre>
              </details>
            )}
            {now.preview.undo !== undefined && (
              <p>
                <b>Undo</b> {now.preview.undo}
              </p>
            )}
            {payloads.length > 0 && (
              <details>
                <summary>Payloads</summary>
                {/* Parsing has not changed them: the coordinator accepts no payload with a number that JavaScript would round. */}
                <pre>{indentedJson(JSON.stringify(now.preview.payloads))}</pre>
              </details>
            )}
          </div>
        );
      }}
    </Answer>
  );
}

/** Lists a preview's effects. `participants` is set only for a repair of findings, and `rule` only for removing an approval rule. */
function effectsOf({ before, transaction, participants, rule }: ApprovalPreview, ofBranch: Effect | null): readonly Effect[] {
  const effects: Effect[] = ofBranch === null ? [] : [ofBranch];
  if (before !== undefined && transaction !== undefined && transaction !== null) {
    if (before.status !== transaction.status) effects.push({ what: 'Transaction', before: before.status, after: transaction.status });
    if (before.paused !== transaction.paused) effects.push({ what: 'Calls', before: pauseWords(before), after: pauseWords(transaction) });
  }
  for (const [name, number] of Object.entries(participants ?? {})) {
    effects.push({ what: name, before: `${count(number)} findings`, after: 'repaired' });
  }
  if (rule !== undefined) effects.push({ what: `${rule.action} by ${rule.role}`, before: 'needs approval', after: 'needs none' });
  return effects;
}
