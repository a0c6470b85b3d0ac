/** Keeps the preview of a confirmation dialog in step with its form, so that a change is sent only after its effect was shown. */
import { type RefObject, useCallback, useEffect, useRef, useState } from 'react';
import type { Effect } from './effects.js';

/** How long the user must pause while typing before the preview is requested, in milliseconds. */
const TYPING_MS = 400;

/** Runs the dry run of a change. `Names` are the parts of the dialog that depend on its result. */
type Preview<Names> = (values: FormData) => Promise<Pick<Shown<Names>, 'effects' | 'names'>>;

interface Shown<Names> {
  readonly effects: readonly Effect[];
  readonly names?: Names | undefined;
  /** The values of the form that the preview is for, if it has succeeded. */
  readonly of?: string;
  readonly isLoading?: true;
  readonly error?: Error;
}

export function usePreview<Names>(form: RefObject<HTMLFormElement | null>, preview: Preview<Names> | undefined) {
  const [shown, show] = useState<Shown<Names>>({ effects: [] });
  // The latest request, so that earlier ones are abandoned.
  const latest = useRef({});
  const load = useCallback(
    async (delayMs = 0) => {
      if (preview === undefined) return;
      const request = {};
      latest.current = request;
      // The names stay, because they can include fields that the user has filled in.
      show(({ names }) => ({ effects: [], names, isLoading: true }));
      // Even without a delay, this lets React first add or remove the fields that depend on the changed one.
      await new Promise((resolve) => setTimeout(resolve, delayMs));
      if (latest.current !== request || form.current === null) return;
      const result = await previewOf(form.current, preview);
      if (latest.current === request) show(result);
    },
    [form, preview],
  );
  useEffect(() => {
    const element = form.current!;
    const follow = (event: Event) => {
      if ((event.target as HTMLInputElement).name !== 'reason') void load(event instanceof InputEvent ? TYPING_MS : 0);
    };
    element.addEventListener('input', follow);
    void load();
    return () => element.removeEventListener('input', follow);
  }, [form, load]);
  /** True if the dialog shows the effect of the values that the form has now. */
  const isCurrent = () => preview === undefined || shown.of === parametersIn(form.current!);
  return { ...shown, isCurrent, load };
}

async function previewOf<Names>(form: HTMLFormElement, preview: Preview<Names>): Promise<Shown<Names>> {
  if (!isComplete(form)) return { effects: [] };
  const of = parametersIn(form);
  return preview(new FormData(form)).then(
    (previewed) => ({ ...previewed, of }),
    (error: Error) => ({ effects: [], error }),
  );
}

/** The values of the form as one text, without the reason, on which no preview depends. */
function parametersIn(form: HTMLFormElement): string {
  return JSON.stringify([...new FormData(form)].filter(([name]) => name !== 'reason'));
}

function isComplete(form: HTMLFormElement): boolean {
  return form.querySelector(':is(input, select, textarea):invalid:not([name="reason"])') === null;
}
