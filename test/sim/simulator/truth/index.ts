/** Observes a whole run and reports violations. */
export { faultOfBatch } from './batches.js';
export { ByHand } from './by-hand.js';
export { CallLedger, participantOf } from './call-ledger.js';
export { Durable } from './durable.js';
export { type EffectKind, Effects, effectOf, resultOf } from './effects.js';
export { Fences } from './fences.js';
export { type Finding, Findings } from './findings.js';
export { MissedSignals } from './missed-signals.js';
export { Outages } from './outages.js';
export { Pauses } from './pauses.js';
export { Payloads } from './payloads.js';
export { Promises } from './promises.js';
export { Tries } from './tries.js';
