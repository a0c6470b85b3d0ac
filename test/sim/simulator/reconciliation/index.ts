/** Reconciliation in a simulated installation, by the engine's own comparison. */
export { Reconciler } from './reconciler.js';
export { setBack, setBackAndRecover } from './set-back.js';
