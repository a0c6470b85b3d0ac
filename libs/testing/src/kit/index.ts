/** `TestCoordinator`: the real engine with virtual time and injected faults. */

export type { Fault, FaultKind } from './faults.js';
export { unreliable } from './providers.js';
export type { EndedTransaction } from './reports.js';
export type { EndedScenario, Scenario, ScenarioReport } from './scenario.js';
export { TestCoordinator, type TestCoordinatorOptions } from './test-coordinator.js';
