/** The parts that `npm run mutate` measures: their sources, the suites that must detect their mutants, and their floors. */

const UNIT = '(?<!\\.db|\\.system)\\.spec\\.ts$';
const UNIT_AND_DATABASE = '(?<!\\.system)\\.spec\\.ts$';
const CLIENT = 'libs/client/src';
const PARTICIPANT = 'libs/participant/src';

/**
 * `floor` is the lowest score that passes, in percent. The score of 100 mutants differs from that of all mutants by up to eight points, so
 * keep the floor about twelve points below the measured score. `programs` are names in `scripts/programs/catalogue.mjs`.
 */
export const parts = {
  saga: {
    sources: ['libs/saga/src/**/*.ts'],
    suites: { folders: ['libs/saga', 'libs/testing', 'libs/client'], pattern: UNIT },
    programs: [],
    floor: 72,
  },
  protocol: {
    sources: ['libs/protocol/src/step/**/*.ts'],
    suites: { folders: ['libs/protocol', 'test/golden', 'libs/engine', 'libs/testing/src/play'], pattern: UNIT },
    programs: [],
    floor: 84,
  },
  events: {
    sources: [`${PARTICIPANT}/{features/outbox,features/consumers,transports/brokers}/**/*.ts`],
    suites: {
      folders: ['features/outbox', 'features/consumers', 'transports/brokers'].map((folder) => `${PARTICIPANT}/${folder}`),
      pattern: UNIT_AND_DATABASE,
    },
    programs: ['nats'],
    floor: 82,
  },
  global: {
    sources: [`${CLIENT}/{global,nest/propagation}/**/*.ts`],
    // The suite for gRPC is in the system tier only because it installs three versions of Nest.
    suites: { folders: ['libs/client', 'test/propagation'], pattern: `${UNIT_AND_DATABASE}|/grpc\\.system\\.spec\\.ts$` },
    programs: [],
    floor: 82,
  },
};
