/** A service's operator routes, independent of the HTTP server that serves them. */

export { OperatorKey, requireOperator, type ServiceMode, serviceMode } from './access.js';
export {
  limitIn,
  numberIn,
  OperatorError,
  type OperatorRequest,
  type OperatorRoute,
  type OperatorRoutes,
  operatorProblem,
  reasonIn,
  sinceIn,
  timeIn,
} from './requests.js';
