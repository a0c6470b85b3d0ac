/** `assent/client/nest` integrates the client into a Nest application. Import `AssentModule`, which also installs the interceptors. */
export { COORDINATOR } from '@assent/embedded';
export {
  AssentModule,
  type AssentModuleAsyncOptions,
  type AssentModuleOptions,
  type AssentOptionsFactory,
} from './assent.module.js';
export { PropagationInterceptor } from './compat/propagation-interceptor.js';
export type { ErrorStatusOptions } from './error-status.js';
export { propagate } from './propagation/index.js';
