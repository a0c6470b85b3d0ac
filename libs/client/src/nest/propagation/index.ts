/** The propagation of transactions in a Nest application. Neither axios nor `@nestjs/microservices` is imported statically, as both are optional. */
export { fallbackPropagationProvider, propagate, propagationProvider } from './application.js';
export { asLibraryInterceptor, followingErrors } from './direct-errors.js';
export { prepareProxies, valuesIn } from './find-proxies.js';
