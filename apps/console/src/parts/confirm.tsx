/** The confirmation dialog for every change. It shows the effect and whether it can be undone, and asks the user for a reason. */
import { type FormEvent, type ReactNode, useEffect, useId, useRef, useState } from 'react';
import { refresh } from '../data/live.js';
import { ServerProblem } from '../data/server.js';
import type { Safety } from '../data/types.js';
import { type Effect, Effects } from './effects.js';
import { fieldText } from './field-text.js';
import { Icon } from './icon.js';
import { Failure } from './panels.js';

/** A change that the user has to confirm. */
export interface Change {
  readonly title: string;
  /** The target of the change, such as the participant `payment`, if the title does not name it. */
  readonly subject?: string;
  readonly consequence: string;
  /** Whether and how the user can undo the change. */
  readonly undo: string;
  /** The text of the button that sends the change, such as "Resolve charge". */
  readonly verb: string;
  readonly safety: Safety;
  /** Set if the coordinator accepts no reason for this change, so that the dialog does not ask for one. */
  readonly withoutReason?: true;
  /** The reason with which the dialog opens. */
  readonly defaultReason?: string;
  /** Form fields for the parameters of the change. */
  readonly fields?: ReactNode;
  /** Previews the change with a dry run, and is called again when a field changes. Rejects if the coordinator would reject the change. */
  readonly preview?: (values: FormData) => Promise<Previewed>;
  /** Returns the equivalent curl command. */
  readonly curl?: (values: FormData) => string;
  /**
   * Sends the change. The dialog shows the returned content, or closes if it is `null`. If the response is lost and the user presses the
   * button again, `idempotencyKey` stays the same.
   */
  readonly send: (values: FormData, idempotencyKey: string) => Promise<ReactNode>;
}

/** The result of a dry run. `names` overrides the dialog's texts and fields where they depend on the coordinator's response. */
export interface Previewed {
  readonly effects: readonly Effect[];
  readonly names?: Partial<Pick<Change, 'title' | 'verb' | 'consequence' | 'undo' | 'safety' | 'fields'>>;
}

export function ConfirmDialog({ change: asked, close }: { readonly change: Change; readonly close: () => void }) {
  const [names, setNames] = useState<Previewed['names']>(undefined);
  const change = names === undefined ? asked : { ...asked, ...names };
  const dialog = useRef<HTMLDialogElement>(null);
  const titleId = useId();
  const idempotencyKey = useRef(newIdempotencyKey());
  const [state, setState] = useState<{ readonly isSending: boolean; readonly error: Error | null; readonly note: ReactNode }>(idle);
  useEffect(() => dialog.current?.showModal(), []);
  const submit = async (event: FormEvent<HTMLFormElement>) => {
    event.preventDefault();
    if (state.isSending) return;
    const values = valuesOf(event.currentTarget);
    setState({ ...idle, isSending: true });
    try {
      const note = await change.send(values, idempotencyKey.current);
      await refresh();
      if (note === undefined || note === null) dialog.current?.close();
      else setState({ ...idle, note });
    } catch (error) {
      setState({ ...idle, error: error as Error });
      // Nothing was changed. Use a new key, because the coordinator rejects a key that is reused with different parameters.
      if (isRefusal(error)) idempotencyKey.current = newIdempotencyKey();
      // The transaction has changed since the user opened the dialog.
      if (error instanceof ServerProblem && error.status === 412) await refresh();
    }
  };
  return (
    <dialog ref={dialog} aria-labelledby={titleId} onClose={close}>
      <form onSubmit={(event) => void submit(event)}>
        <h2 id={titleId}>{change.subject === undefined ? change.title : `${change.title}: ${change.subject}`}</h2>
        {state.note === null ? <ChangeForm change={change} setNames={setNames} {...state} /> : <ResultNote note={state.note} />}
      </form>
    </dialog>
  );
}

const idle = { isSending: false, error: null, note: null };

interface ChangeFormProps extends Pick<PreviewProps, 'setNames'> {
  readonly change: Change;
  readonly isSending: boolean;
  readonly error: Error | null;
}

function ChangeForm({ change, setNames, isSending, error }: ChangeFormProps) {
  const { consequence, undo, verb, safety, withoutReason, fields, preview, curl } = change;
  const [effect, ...warnings] = consequence.split(/ (?=Warning: )/);
  const [isRefused, setRefused] = useState(false);
  return (
    <>
      <p>{effect}</p>
      {warnings.map((warning) => (
        <p key={warning}>
          <b>{warning}</b>
        </p>
      ))}
      {fields}
      {preview !== undefined && <Preview preview={preview} setNames={setNames} setRefused={setRefused} />}
      <p className="undo">
        <Icon shape="undo" />
        <span>
          <b>Undo</b> {undo}
        </span>
      </p>
      {withoutReason !== true && (
        <label className="field">
          Reason
          <textarea name="reason" rows={2} required maxLength={500} defaultValue={change.defaultReason} />
          <small>Kept in the audit log with your name.</small>
        </label>
      )}
      {curl !== undefined && <Curl curl={curl} />}
      {error !== null && <Failure error={error} />}
      <footer>
        <button type="button" className="button" onClick={closeDialog}>
          Cancel
        </button>
        {/* Never disabled: it would lose the focus, and the coordinator may accept by now what it refused for the preview. */}
        <button
          type="submit"
          className={`button ${isRefused ? '' : safety === 'final' ? 'final' : 'main'}`}
          aria-disabled={isSending || undefined}
        >
          {verb}
        </button>
      </footer>
    </>
  );
}

/** Replaces the form after the change, for example to show a new API key or the link for an approver. */
function ResultNote({ note }: { readonly note: ReactNode }) {
  const button = useRef<HTMLButtonElement>(null);
  // The focused submit button has been removed, so move the focus to this one.
  useEffect(() => button.current?.focus(), []);
  return (
    <>
      <div role="status">{note}</div>
      <footer>
        <button ref={button} type="button" className="button main" onClick={closeDialog}>
          Close
        </button>
      </footer>
    </>
  );
}

interface PreviewProps {
  readonly preview: NonNullable<Change['preview']>;
  readonly setNames: (names: Previewed['names']) => void;
  readonly setRefused: (isRefused: boolean) => void;
}

/** Shows what the coordinator would change, given the current values of the form. */
function Preview({ preview, setNames, setRefused }: PreviewProps) {
  const container = useRef<HTMLDivElement>(null);
  const [seen, setSeen] = useState<{ readonly effects: readonly Effect[]; readonly error: Error | null }>({ effects: [], error: null });
  useEffect(() => {
    const form = container.current?.closest('form');
    if (form === null || form === undefined) return undefined;
    // Identifies the latest request, so that late responses to earlier ones are ignored.
    let latest = {};
    const update = () => {
      const request = {};
      latest = request;
      const show = ({ effects, names }: Previewed, error: Error | null) => {
        if (latest !== request) return;
        setNames(names);
        setSeen({ effects, error });
        setRefused(error !== null && isRefusal(error));
      };
      // Wait until all required fields are filled in, except the reason, which the preview does not need.
      const isReady = [...form.elements].every(
        (field) => (field as HTMLInputElement).name === 'reason' || (field as HTMLInputElement).validity?.valid !== false,
      );
      if (isReady)
        preview(new FormData(form)).then(
          (previewed) => show(previewed, null),
          (error: Error) => show({ effects: [] }, error),
        );
    };
    const changed = ({ target }: Event) => (target as HTMLInputElement).name !== 'reason' && update();
    update();
    form.addEventListener('change', changed);
    return () => form.removeEventListener('change', changed);
  }, [preview, setNames, setRefused]);
  return (
    <div ref={container} aria-live="polite">
      {seen.error !== null && <Failure error={seen.error} />}
      <Effects effects={seen.effects} />
    </div>
  );
}

/** A collapsed section that builds the curl command from the form's values when the user expands it. */
function Curl({ curl }: { readonly curl: (values: FormData) => string }) {
  const [text, setText] = useState('');
  return (
    <details
      onToggle={({ currentTarget }) => {
        const form = currentTarget.closest('form');
        if (form !== null) setText(curl(valuesOf(form)));
      }}
    >
      <summary>The same by curl</summary>
      <pre>{text}</pre>
    </details>
  );
}

/** True if the coordinator definitely rejected the change. False if the change may have happened, or may still happen. */
function isRefusal(error: unknown): boolean {
  return error instanceof ServerProblem && error.status < 500 && error.code !== 'idempotency_in_progress';
}

/** Returns the form's values with the reason joined into one line, because the coordinator does not accept line breaks in it. */
function valuesOf(form: HTMLFormElement): FormData {
  const values = new FormData(form);
  if (values.has('reason')) values.set('reason', fieldText(values, 'reason').replaceAll(/\s+/g, ' ').trim());
  return values;
}

function closeDialog({ currentTarget }: { readonly currentTarget: HTMLElement }): void {
  currentTarget.closest('dialog')?.close();
}

/** Returns 128 random bits. `crypto.randomUUID` is not used, because browsers provide it only on HTTPS and localhost. */
function newIdempotencyKey(): string {
  return [...crypto.getRandomValues(new Uint8Array(16))].map((byte) => byte.toString(16).padStart(2, '0')).join('');
}
