/** The initiators and operators of a run, and their requests. */
export { Api } from './api.js';
export type { AttendantContext, JudgeSeal } from './attendant.js';
export { Initiator } from './initiator.js';
export { Operator } from './operator.js';
export { policies, shortestRetryMs } from './policies.js';
export { RequestMaker, requestOf } from './requests.js';
export type { Shelves } from './workflows.js';
