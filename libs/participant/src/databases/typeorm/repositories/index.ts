/** The option `repositories: 'transactional'`, with which existing services join a handler's transaction (docs/internals/participants.md). */

export { withTransactionalRepositories } from './dialect.js';
export { currentTransaction, joinableOn } from './shared-transaction.js';
