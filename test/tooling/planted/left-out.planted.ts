/** Tests of longer runs, which `reporting.system.spec.ts` expects in the last line, or to run. */
import { describeInMatrix, describeOn, inMatrix, itAgainInMatrix, itInMatrix, mysqlServer, sqlite } from '../../support/databases.js';

const nothing = () => undefined;

it('always runs', nothing);
it.skip('cannot run here', nothing);
itInMatrix.each([1, 2])('is repeated with %i', nothing);
itAgainInMatrix('is larger in the matrix', nothing);
describeInMatrix('a slow tool', () => it('works', nothing));
describeOn(mysqlServer, 'a suite', () => it('needs its server', nothing));
describeOn([sqlite, inMatrix(mysqlServer)], 'a repetition', ({ type }) => it(`runs on ${type}`, nothing));
