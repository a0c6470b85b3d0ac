/** How the Now and Flows screens show the name and the state of a flow, that is, of the transactions with one name. */
import type { FlowState } from '../data/types.js';
import { IsolatedText } from './text.js';
import type { Sign } from './tones.js';

export const flowSigns: Readonly<Record<FlowState, Sign>> = {
  failing: { tone: 'bad', shape: 'bad', word: 'failing' },
  degraded: { tone: 'wait', shape: 'bad', word: 'degraded' },
  stalled: { tone: 'wait', shape: 'wait', word: 'stalled' },
  unknown: { tone: 'none', shape: 'none', word: 'unknown' },
  healthy: { tone: 'good', shape: 'good', word: 'healthy' },
  running: { tone: 'run', shape: 'run', word: 'running' },
  idle: { tone: 'none', shape: 'none', word: 'idle' },
};

export function FlowName({ name }: { readonly name: string | null }) {
  return <b>{name === null ? <i>All other flows</i> : <IsolatedText>{name}</IsolatedText>}</b>;
}
