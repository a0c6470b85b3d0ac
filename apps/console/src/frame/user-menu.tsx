/** The menu under the user's name, with the preferences for this browser and the sign-out button. */
import { useMe } from '../data/live.js';
import type { Zone } from '../data/moments.js';
import { changePreferences, type Theme, usePreferences } from '../data/preferences.js';
import { signOut } from '../data/server.js';
import { Icon } from '../parts/icon.js';
import { openShortcutList } from './shortcuts.js';

const THEMES: Readonly<Record<string, Theme | null>> = { System: null, Light: 'light', Dark: 'dark' };
const ZONES: Readonly<Record<string, Zone>> = { UTC: 'utc', Local: 'local' };
const SHORTCUTS: Readonly<Record<string, boolean>> = { On: true, Off: false };

export function UserMenu() {
  const me = useMe();
  const { theme, zone, hasShortcuts } = usePreferences();
  const isOpenToAll = me?.authentication === 'off';
  return (
    <>
      <button type="button" className="plain me" popoverTarget="user-menu">
        <Icon shape="person" />
        <span>
          {me?.name ?? 'Menu'}
          <small>{isOpenToAll ? 'all users are admins' : me?.role}</small>
        </span>
      </button>
      <div id="user-menu" className="menu" popover="auto">
        {isOpenToAll && <p>The coordinator runs with ASSENT_AUTH=off: anyone who can reach it has full access.</p>}
        <Choice title="Theme" choices={THEMES} chosen={theme} choose={(chosen) => changePreferences({ theme: chosen })} />
        <Choice title="Times" choices={ZONES} chosen={zone} choose={(chosen) => changePreferences({ zone: chosen })} />
        <Choice
          title="Keyboard shortcuts"
          choices={SHORTCUTS}
          chosen={hasShortcuts}
          choose={(chosen) => changePreferences({ hasShortcuts: chosen })}
        />
        <button type="button" className="plain" popoverTarget="user-menu" popoverTargetAction="hide" onClick={openShortcutList}>
          List of shortcuts <kbd>?</kbd>
        </button>
        {me?.authentication === 'key' && (
          <button type="button" className="plain" popoverTarget="user-menu" popoverTargetAction="hide" onClick={signOut}>
            Sign out
          </button>
        )}
      </div>
    </>
  );
}

interface ChoiceProps<Value> {
  readonly title: string;
  readonly choices: Readonly<Record<string, Value>>;
  readonly chosen: Value;
  readonly choose: (value: Value) => void;
}

function Choice<Value>({ title, choices, chosen, choose }: ChoiceProps<Value>) {
  return (
    <fieldset>
      <legend>{title}</legend>
      <div className="tabs">
        {Object.entries(choices).map(([word, value]) => (
          <button key={word} type="button" aria-pressed={value === chosen} onClick={() => choose(value)}>
            {word}
          </button>
        ))}
      </div>
    </fieldset>
  );
}
