/** The screens that are not needed during an incident. They are bundled separately, so that the first screen loads sooner. */
export { PlaygroundScreen } from './screens/playground/playground.js';
export { SettingsScreen } from './screens/settings/settings.js';
