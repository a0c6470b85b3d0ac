/** The button that shows all payloads and results of a transaction. They can be personal data, so the audit log records each reader. */
import { useRefusal } from '../../data/allowed.js';
import { useMe } from '../../data/live.js';
import { requestText } from '../../data/server.js';
import type { Transaction } from '../../data/types.js';
import type { Change } from '../../parts/confirm.js';
import { curlOf } from '../../parts/curl.js';
import { fieldText } from '../../parts/field-text.js';
import { indentedJson } from '../../parts/json.js';
import { openConfirmDialog } from '../../parts/open-dialog.js';

export function PayloadsButton({ tx }: { readonly tx: Transaction }) {
  const refusal = useRefusal('operator');
  const defaultReason = useMe()?.mode === 'development' ? 'Debugging in development mode' : '';
  return (
    <>
      <button
        type="button"
        className="button"
        aria-disabled={refusal !== null || undefined}
        onClick={() => refusal === null && openConfirmDialog(showPayloads(tx, defaultReason))}
      >
        Show values…
      </button>
      <small className="hint">{refusal ?? 'The audit log records who looked, and why.'}</small>
    </>
  );
}

function showPayloads({ gid }: Transaction, defaultReason: string): Change {
  const path = `v1/transactions/${encodeURIComponent(gid)}/payloads`;
  const bodyOf = (values: FormData) => ({ reason: fieldText(values, 'reason') });
  return {
    title: 'Show all payloads and results',
    consequence: 'Payloads can contain personal data.',
    undo: 'Not possible: the audit log records that you looked.',
    verb: 'Show',
    safety: 'harmless',
    defaultReason,
    curl: (values) => curlOf(path, bodyOf(values)),
    send: async (values) => <pre>{indentedJson(await requestText(path, { body: bodyOf(values) }))}</pre>,
  };
}
