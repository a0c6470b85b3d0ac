/** The initiators and operators of a run, and their requests. */
export { Api } from './api.js';
export type { AttendantContext, JudgeSeal } from './attendant.js';
export { DefaultPolicyMaker } from './default-policy.js';
export { Initiator } from './initiator.js';
export { Operator } from './operator.js';
export { namedPolicies, policies, shortestRetryMs } from './policies.js';
export { RequestMaker, requestOf } from './requests.js';
export type { Shelves } from './workflows.js';
