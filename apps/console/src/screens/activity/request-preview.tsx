/** Shows the parameters of an approval request and what its action would do now, so that the approver can judge it. */
import { useState } from 'react';
import { useLive } from '../../data/live.js';
import { request, ServerProblem } from '../../data/server.js';
import type { ApprovalDetail, ApprovalPreview } from '../../data/types.js';
import type { Previewed } from '../../parts/confirm.js';
import { type Effect, Effects, pauseWords } from '../../parts/effects.js';
import { indentedJson } from '../../parts/json.js';
import { Answer, Fact } from '../../parts/panels.js';
import { count, IsolatedText } from '../../parts/text.js';

/** Every parameter of a request or a job. The coordinator leaves out payloads and results for viewers. */
export function RequestParameters({ parameters }: { readonly parameters: object }) {
  const given = Object.entries(parameters);
  if (given.length === 0) return null;
  return (
    <dl className="facts beside parameters">
      {given.map(([name, value]) => (
        <Fact key={name} term={name}>
          <pre>{indentedJson(JSON.stringify(value))}</pre>
        </Fact>
      ))}
    </dl>
  );
}

/** The preview for the dialog in which a request is approved. */
export async function previewOfApproval(id: string): Promise<Previewed> {
  const { now } = await request<ApprovalDetail>(pathOf(id));
  if (now === null) return { effects: [] };
  if ('problem' in now) throw new ServerProblem(409, now.problem.code, 'It would be rejected now', now.problem.detail);
  const { consequence, undo } = now.preview;
  return {
    effects: effectsOf(now.preview),
    names: { ...(consequence !== undefined && { consequence }), ...(undo !== undefined && { undo }) },
  };
}

const pathOf = (id: string) => `v1/approvals/${encodeURIComponent(id)}`;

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
  return useLive<ApprovalDetail>(pathOf(id), 10_000);
}

function Preview({ id }: { readonly id: string }) {
  const detail = useApproval(id);
  return (
    <Answer query={detail}>
      {({ now }) => {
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
            <Effects effects={effectsOf(now.preview)} />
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
function effectsOf({ before, transaction, participants, rule }: ApprovalPreview): readonly Effect[] {
  const effects: Effect[] = [];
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
