/** `@assent/transport/local`: what a coordinator needs to call branches in its own process. It does not load the HTTP and NATS clients. */
export { LocalBranchInvoker, type LocalLink } from '../local-branch-invoker.js';
export { refusalIn } from '../outcomes.js';
