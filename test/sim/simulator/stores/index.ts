/** Stores in memory, for tests and the simulator. `test/contract` checks that they do what those of MySQL and SQLite do. */
export { type FlushFault, MemoryDatabase, MemoryTransactionStore, type Pace } from '@assent/testing/memory';
export { MemoryOutbox } from './memory-outbox.js';
export { MemoryParticipantControlStore } from './memory-participant-control-store.js';
export { MemoryTransactionSearch } from './memory-transaction-search.js';
export { type OpensInMemory, prepareSqliteInMemory, type SqliteInMemory } from './sqlite-in-memory.js';
