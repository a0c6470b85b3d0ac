/** The idempotency key by which an operator finds a call at its provider. The participant names it in its message. */
import { CopyButton } from './copy-button.js';

export function ProviderKey({ message }: { readonly message: string }) {
  const key = /the key ([0-9a-f-]{36})/.exec(message)?.[1];
  if (key === undefined) return null;
  return (
    <span className="provider-key">
      <code>{key}</code>
      <CopyButton text={key} label="Copy the key" />
    </span>
  );
}
