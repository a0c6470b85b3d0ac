/** Which values of NODE_ENV and ASSENT_MODE count as production, and which of them get a warning. */
import { behaviourOf } from './defaults.js';
import { isProduction, productionWarnings } from './production.js';

const NEWEST = behaviourOf('0.9');
const OLDER = behaviourOf('0.8');

describe.each(['NODE_ENV', 'ASSENT_MODE'])('%s', (name) => {
  it.each(['Production', 'PRODUCTION', 'production # live', 'production ', 'production\r', '"production"', "'production' # live"])(
    'counts %j as production only under the newest defaults, and warns under all',
    (value) => {
      const variables = { [name]: value };
      const start = `${name} is ${JSON.stringify(value)}, so Assent runs as in`;
      expect(isProduction(NEWEST, variables)).toBe(true);
      expect(productionWarnings(NEWEST, variables)).toEqual([expect.stringContaining(`${start} production`)]);
      expect(isProduction(OLDER, variables)).toBe(false);
      expect(productionWarnings(OLDER, variables)).toEqual([expect.stringContaining(`${start} development`)]);
    },
  );

  it.each([undefined, '', 'test', 'development # not production', 'preproduction', 'production-copy'])(
    'takes %j for development',
    (value) => {
      expect(isProduction(NEWEST, { [name]: value })).toBe(false);
      expect(productionWarnings(NEWEST, { [name]: value })).toEqual([]);
    },
  );

  it('accepts the exact value without a warning', () => {
    expect(isProduction(OLDER, { [name]: 'production' })).toBe(true);
    expect(productionWarnings(OLDER, { [name]: 'production' })).toEqual([]);
  });
});
