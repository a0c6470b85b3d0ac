/** The panel with the API keys, where admins create and revoke them. A new key is shown once. */
import { useLive, useMe } from '../../data/live.js';
import { request } from '../../data/server.js';
import { useServerTime } from '../../data/server-time.js';
import type { ApiKey, Page } from '../../data/types.js';
import { ChangeButton } from '../../parts/change-button.js';
import type { Change } from '../../parts/confirm.js';
import { fieldText } from '../../parts/field-text.js';
import { ChoiceField, NameField, TextField } from '../../parts/fields.js';
import { Further } from '../../parts/further.js';
import { Answer, Empty, Loading, Panel } from '../../parts/panels.js';
import { Secret } from '../../parts/secret.js';
import { sendReason } from '../../parts/send-reason.js';
import { Table } from '../../parts/table.js';
import { Id, IsolatedText, Moment, shortId } from '../../parts/text.js';

const ROLES = {
  viewer: 'viewer: reads everything but payloads',
  operator: 'operator: repairs transactions',
  admin: 'admin: also changes settings',
  service: 'service: starts transactions, cannot sign in here',
} as const;

/** `refusal` is the reason why the user may not see the keys, or `null` if they may. */
export function Keys({ refusal }: { readonly refusal: string | null }) {
  // `refusal` is `null` until the role has loaded. Wait for it, or a non-admin's request would be recorded in the audit log as denied.
  const isKnown = useMe() !== undefined;
  return (
    <Panel title="API keys" more={refusal === null && <ChangeButton change={add} disabledBecause={null} />}>
      {refusal !== null ? <p className="hint">Only admins see the keys.</p> : isKnown ? <KeyTable /> : <Loading />}
    </Panel>
  );
}

const KEYS = 'v1/keys?limit=100';

function KeyTable() {
  const keys = useLive<Page<ApiKey>>(KEYS, 10_000);
  return (
    <Answer query={keys}>
      {({ items, next }) =>
        items.length === 0 ? (
          <Empty title="No key was created here.">Keys in ASSENT_API_KEYS are not listed.</Empty>
        ) : (
          <>
            <KeyRows keys={items} />
            <Further<ApiKey> path={KEYS} next={next}>
              {(further) => <KeyRows keys={further} />}
            </Further>
          </>
        )
      }
    </Answer>
  );
}

function KeyRows({ keys }: { readonly keys: readonly ApiKey[] }) {
  return (
    <Table label="API keys" columns={{ Principal: '', Role: '', 'Created (UTC)': '', Expires: '', Actions: 'unseen' }}>
      {keys.map((key) => (
        <tr key={key.id} className="tall">
          <td>
            <b>
              <IsolatedText>{key.principal}</IsolatedText>
            </b>
            <small>
              <Id>{key.id}</Id>
            </small>
          </td>
          <td>{key.role}</td>
          <td>
            <time dateTime={key.createdAt}>{key.createdAt.slice(0, 19).replace('T', ' ')}</time>
            <small>
              by <IsolatedText>{key.createdBy}</IsolatedText>
            </small>
          </td>
          <td>{key.expiresAt === null ? 'never' : <Expiry at={key.expiresAt} />}</td>
          <td className="right">
            {key.revokedAt === null ? (
              <ChangeButton change={revoke(key)} disabledBecause={null} />
            ) : (
              <span className="soft">
                revoked {key.revokedAt.slice(0, 10)}
                <small>by {key.revokedBy}</small>
              </span>
            )}
          </td>
        </tr>
      ))}
    </Table>
  );
}

/** Shows when a key expires. Within a day of the expiry, it shows the time rather than the date. */
function Expiry({ at }: { readonly at: string }) {
  const asOf = new Date(useServerTime()).toISOString();
  const isNear = Math.abs(Date.parse(at) - Date.parse(asOf)) < DAY_MS;
  return (
    <>
      {at < asOf && 'expired '}
      {isNear ? <Moment at={at} asOf={asOf} to="minute" /> : at.slice(0, 10)}
    </>
  );
}

const DAY_MS = 86_400_000;

const add: Change = {
  title: 'Add an API key',
  consequence: 'Requests with this key act in the name of the principal.',
  undo: 'Revoke the key.',
  verb: 'Add',
  safety: 'reversible',
  fields: (
    <>
      <NameField label="Principal" name="principal" help="The person or service that will use it." />
      <ChoiceField label="Role" name="role" choices={ROLES} />
      <TextField label="Expires (UTC)" name="expiresAt" type="datetime-local" isOptional />
    </>
  ),
  send: async (values, idempotencyKey) => {
    const expiresAt = fieldText(values, 'expiresAt');
    const body = {
      principal: fieldText(values, 'principal'),
      role: fieldText(values, 'role'),
      ...(expiresAt === '' ? {} : { expiresAt: `${expiresAt}Z` }),
      reason: fieldText(values, 'reason'),
    };
    const { id, key } = await request<{ readonly id: string; readonly key?: string }>('v1/keys', { body, idempotencyKey });
    if (key !== undefined) return <Secret label={`Key of ${body.principal}`} value={key} />;
    return (
      <p>
        <b>
          Your first attempt has created the key <Id>{id}</Id>.
        </b>{' '}
        Its secret was lost with the response, so revoke it and add another.
      </p>
    );
  },
};

function revoke({ id, principal }: ApiKey): Change {
  return {
    title: `Revoke the key of ${principal}`,
    consequence: `Requests with the key ${shortId(id)} are rejected within seconds, and its sessions end.`,
    undo: 'Not possible. Add a new key.',
    verb: 'Revoke',
    safety: 'final',
    send: sendReason(`v1/keys/${id}/revoke`),
  };
}
