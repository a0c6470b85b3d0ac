/**
 * A plain `npm test` runs the subjects that every first order or saga depends on: all suites below these folders, except those of the
 * system tier. A subject joins or leaves as a whole, and never because one of its suites is slow.
 */
const SUBJECTS = {
  'the state machine': ['libs/protocol', 'test/golden'],
  'driving, storing and taking over': ['libs/engine/src/driver', 'libs/engine/src/writer', 'libs/engine/src/ownership'],
  'the replay of saga functions': ['libs/saga'],
  'global transactions, their keys and their propagation': ['libs/client', 'libs/context', 'test/propagation'],
  'the barrier': ['libs/participant/src/core/barrier'],
  'local transactions and their drivers': ['libs/participant/src/core/local', 'libs/database'],
  'services on MongoDB, if mongod is installed': ['test/mongodb'],
  'a service and its Nest module': ['libs/participant/src/service', 'libs/participant/src/bindings/nest'],
  'the routes of services, and access to all routes': ['apps/coordinator/src/transactions', 'test/security'],
  'stored data of earlier releases': ['test/compat'],
};

/** As path patterns for Jest. */
export const CORE_FOLDERS = Object.values(SUBJECTS).flatMap((folders) => folders.map((folder) => `${folder}/`));
