/** Deterministic simulation: the real state machine, engine and barrier in a world with faults, all derived from one seed. */
export { type OpenBackend, openMemory, prepareSqlite } from './database/backend.js';
export type { JudgeSeal } from './initiator/index.js';
export { type FaultClass, faultClasses, faultNames, marks } from './kernel/index.js';
export { type Report, runSeed } from './run-seed.js';
export type { WorldOptions } from './size.js';
export type { Finding } from './truth/index.js';
