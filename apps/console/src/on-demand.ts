/** The screens that are not needed to find a transaction's error. They are bundled separately, so that the first screen loads sooner. */
export { ActivityScreen } from './screens/activity/activity.js';
export { FlowsScreen } from './screens/flows/flows.js';
export { ParticipantsScreen } from './screens/participants/participants.js';
export { PlaygroundScreen } from './screens/playground/playground.js';
export { SettingsScreen } from './screens/settings/settings.js';
