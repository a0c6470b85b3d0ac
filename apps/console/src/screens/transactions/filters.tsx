/** The list's filters, which are kept in the query parameters of the page URL. Users can add and remove them. */
import { type FormEvent, type Ref, useRef, useState } from 'react';
import { flushSync } from 'react-dom';
import { Link, useLocation } from 'wouter';
import { useLive } from '../../data/live.js';
import { readMoment, writeMoment } from '../../data/moments.js';
import { usePreferences } from '../../data/preferences.js';
import { useServerTime } from '../../data/server-time.js';
import type { Participants } from '../../data/types.js';
import { fieldText } from '../../parts/field-text.js';
import { Icon } from '../../parts/icon.js';
import { IsolatedText } from '../../parts/text.js';
import { FILTERS, isTime, VIEWS, viewOf } from './views.js';

/** The filters that have a fixed set of values. All other filters are free text. */
const CHOICES: Readonly<Record<string, readonly string[]>> = {
  status: ['active', 'committing', 'committed', 'aborting', 'aborted'],
  abortedBy: ['error,deadline', 'error', 'deadline', 'rejection', 'operator'],
  attention: ['any', 'retrying', 'waiting', 'parked', 'paused', 'mixed'],
  pattern: ['saga', 'tcc', 'xa', 'message'],
  recovery: ['manual', 'automatic'],
};

export function Filters({ address }: { readonly address: URLSearchParams }) {
  const view = viewOf(address);
  const { zone } = usePreferences();
  const given = FILTERS.filter((name) => address.get(name));
  const shown = (name: string) => (isTime(name) ? writeMoment(address.get(name)!, zone) : address.get(name)!);
  return (
    <>
      {(given.length === 0 || address.has('view')) && view !== null && (
        <span className="chip">
          view: <b>{VIEWS[view].title}</b>
        </span>
      )}
      {given.map((name) => (
        <Link key={name} className="chip" href={without(address, name)} aria-label={`Remove the filter ${name}: ${shown(name)}`}>
          {name}:{' '}
          <b>
            <IsolatedText>{shown(name)}</IsolatedText>
          </b>
          <Icon shape="refused" />
        </Link>
      ))}
      <AddFilter address={address} />
    </>
  );
}

/** Returns the URL without the filter `name`. If that was the last filter, the URL shows all transactions. */
function without(address: URLSearchParams, name: string): string {
  const others = new URLSearchParams([...address].filter(([other]) => other !== name));
  return `/transactions?${others.size === 0 ? 'view=all' : others.toString()}`;
}

function AddFilter({ address }: { readonly address: URLSearchParams }) {
  const [, go] = useLocation();
  const { zone } = usePreferences();
  const now = useServerTime();
  const [isOpen, setOpen] = useState(false);
  const control = useRef<HTMLElement>(null);
  // The form and the button replace each other, so move the focus to the one that appears.
  const open = (next: boolean) => {
    flushSync(() => setOpen(next));
    control.current?.focus();
  };
  const [name, setName] = useState<string>('participant');
  const add = (event: FormEvent<HTMLFormElement>) => {
    event.preventDefault();
    const changed = new URLSearchParams(address);
    const text = fieldText(new FormData(event.currentTarget), 'value');
    // Store times in UTC, because a colleague who opens this URL may use another time zone.
    changed.set(name, isTime(name) ? readMoment(text, zone, new Date(now).toISOString()) : text);
    open(false);
    go(`/transactions?${changed.toString()}`);
  };
  if (!isOpen)
    return (
      <button ref={control as Ref<HTMLButtonElement>} type="button" className="chip add" onClick={() => open(true)}>
        + Filter
      </button>
    );
  return (
    <form className="adding" onSubmit={add} onKeyDown={({ key }) => key === 'Escape' && open(false)}>
      <select ref={control as Ref<HTMLSelectElement>} aria-label="Filter" value={name} onChange={({ target }) => setName(target.value)}>
        {FILTERS.map((filter) => (
          <option key={filter}>{filter}</option>
        ))}
      </select>
      {name === 'participant' ? <ParticipantField /> : <ValueField key={name} choices={CHOICES[name]} />}
      <button type="submit" className="button">
        Add
      </button>
    </form>
  );
}

/** A text field that suggests the known participants. It accepts other names too, because old transactions may have them. */
function ParticipantField() {
  const known = useLive<Participants>('v1/participants', null).data?.items ?? [];
  return (
    <>
      <input name="value" aria-label="Value" required list="known-participants" autoComplete="off" />
      <datalist id="known-participants">
        {known.map((participant) => (
          <option key={participant.name} value={participant.name} />
        ))}
      </datalist>
    </>
  );
}

function ValueField({ choices }: { readonly choices: readonly string[] | undefined }) {
  if (choices === undefined) return <input name="value" aria-label="Value" required />;
  return (
    <select name="value" aria-label="Value">
      {choices.map((choice) => (
        <option key={choice}>{choice}</option>
      ))}
    </select>
  );
}
