/** The suites that `npm run test:system` runs. `npm test` leaves them out, unless their path is given. */

/** Folders of `test` whose suites start complete installations or explore many schedules. */
const folders = ['bench', 'clients', 'console', 'deploy', 'dtm', 'e2e', 'faults', 'lab', 'model', 'outside', 'sim', 'tooling'];

/** Long suites elsewhere: they generate many cases, start servers of their own, or wait for real timeouts. */
export const longSuites = [
  'apps/coordinator/src/admin/actions/consequences',
  'apps/coordinator/src/admin/jobs/job-runner',
  'apps/order/src/every-fault',
  'apps/order/src/inventories',
  'apps/order/src/overload',
  'apps/order/src/shop-over-nats',
  'libs/engine/src/driver/children',
  'libs/engine/src/overload',
  'libs/participant/src/core/barrier/cluster-node-killed',
  'libs/participant/src/core/barrier/clusters',
  'libs/participant/src/core/local/lost-connections',
  'libs/participant/src/databases/migrations/migrations',
  'libs/participant/src/features/movements/locked-recorders',
  'libs/participant/src/features/movements/locked-rows',
  'libs/participant/src/features/movements/random-branches',
  'libs/participant/src/features/outcomes/restore',
  'libs/participant/src/databases/pool/conformance',
  'libs/participant/src/databases/typeorm/postgres-pools',
  'libs/testing/src/kit/application',
  'test/contract/audit-chain',
  'test/contract/import',
  'test/contract/mysql-connections',
  'test/contract/mysql-server',
  'test/contract/opening',
  'test/contract/postgres-plans',
  'test/contract/postgres-server',
  'test/contract/postgres-standby',
].map((name) => `${name}.spec.ts`);

/** Regular expressions that match the paths of all these suites, from the slash after the repository's folder. */
export const systemSuites = [
  `/test/(${folders.join('|')})/.*\\.spec\\.ts$`,
  ...longSuites.map((path) => `/${path.replaceAll('.', '\\.')}$`),
];
