/** Shows a new API key or signing key, which the coordinator returns only once, with a button to copy it. */
import { CopyButton } from './copy-button.js';

export function Secret({ label, value }: { readonly label: string; readonly value: string }) {
  return (
    <>
      <label className="field">
        {label}
        <input readOnly value={value} onFocus={({ currentTarget }) => currentTarget.select()} />
        <small>It is shown only here. Keep it in a safe place.</small>
      </label>
      <CopyButton text={value} label="Copy" />
    </>
  );
}
