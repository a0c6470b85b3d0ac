/** Which values of NODE_ENV and ASSENT_MODE count as production, and which of them get a warning. */
import { isProduction, productionWarnings } from './production.js';

describe.each(['NODE_ENV', 'ASSENT_MODE'])('%s', (name) => {
  it.each(['Production', 'PRODUCTION', 'production # live', 'production ', 'production\r', '"production"', "'production' # live"])(
    'counts %j as production, and warns',
    (value) => {
      const variables = { [name]: value };
      const warning = `${name} is ${JSON.stringify(value)}, so Assent runs as in production`;
      expect(isProduction(variables)).toBe(true);
      expect(productionWarnings(variables)).toEqual([expect.stringContaining(warning)]);
    },
  );

  it.each([undefined, '', 'test', 'development # not production', 'preproduction', 'production-copy'])(
    'takes %j for development',
    (value) => {
      expect(isProduction({ [name]: value })).toBe(false);
      expect(productionWarnings({ [name]: value })).toEqual([]);
    },
  );

  it('accepts the exact value without a warning', () => {
    expect(isProduction({ [name]: 'production' })).toBe(true);
    expect(productionWarnings({ [name]: 'production' })).toEqual([]);
  });
});
