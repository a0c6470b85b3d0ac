/** The screens in the menu. Pressing `g` followed by a screen's `key` opens it. */
export const SCREENS = [
  { path: '/', title: 'Now', key: 'n' },
  { path: '/flows', title: 'Flows', key: 'f' },
  { path: '/transactions', title: 'Transactions', key: 't' },
  { path: '/participants', title: 'Participants', key: 'p' },
  { path: '/activity', title: 'Activity', key: 'a' },
  { path: '/settings', title: 'Settings', key: 's' },
] as const;

/** This screen appears in the menu only in development mode, and only if the `playground` participant is configured. */
export const PLAYGROUND = { path: '/playground', title: 'Playground' } as const;

/** True if `location` belongs to the screen at `path`. */
export function isUnder(location: string, path: string): boolean {
  return path === '/' ? location === '/' : location.startsWith(path);
}
