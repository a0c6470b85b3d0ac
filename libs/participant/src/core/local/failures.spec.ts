import { failureOf, limitSetBy } from '../sql/index.js';

const failure = (driverError: object) => ({ driverError });

describe('an error of a statement', () => {
  it.each([
    ...['08006', '40000', '40003', '53100', '57000', '58030', '72000', 'F0000', 'XX001', '26000', '42P05'].map((code) => [code, 'failure']),
    ...['23505', '22003', '40002', '54001', 'XX000', 'P0001', '42601'].map((code) => [code, undefined]),
  ])('with the state %s on PostgreSQL is %s', (code, kind) => {
    expect(failureOf('postgres', failure({ code }))).toBe(kind);
  });

  it("tells PostgreSQL's timeout from a cancellation", () => {
    const kinds = ['statement timeout', 'user request'].map((cause) =>
      failureOf('postgres', failure({ code: '57014', message: `canceling statement due to ${cause}` })),
    );
    expect(kinds).toEqual(['timeout', 'failure']);
  });

  it.each([
    [1317, '70100', 'failure'],
    [1037, 'HY001', 'failure'],
    [1614, 'XA102', 'failure'],
    [1030, 'HY000', 'failure'],
    [1226, '42000', 'failure'],
    [1969, '70100', 'timeout'],
    [3024, 'HY000', 'timeout'],
    [1364, 'HY000', undefined],
    [1644, '40001', undefined],
    [30_001, '70100', undefined],
    [1030, '45000', undefined],
  ])('with the number %d and the state %s on MySQL is %s', (errno, sqlState, kind) => {
    expect(failureOf('mysql', failure({ errno, sqlState }))).toBe(kind);
  });
});

it.each([
  ["SET LOCAL statement_timeout = '1s'", [], 'transaction'],
  ['SELECT set_config($1, $2, true)', ['statement_timeout', '5'], 'transaction'],
  ['SET SESSION max_statement_time = 1', [], 'transaction'],
  ['SET STATEMENT max_statement_time = 1 FOR SELECT 1', [], 'statement'],
  ['SELECT /*+ MAX_EXECUTION_TIME(5) */ 1', [], 'statement'],
  ['SHOW statement_timeout', [], undefined],
  ['SELECT set_config($1, $2, true)', ['app.tenant', '5'], undefined],
])('%s with %j sets a limit for: %s', (sql, values, scope) => {
  expect(limitSetBy(sql, values)).toBe(scope);
});
