/** Which options lead to the upgrade steps, and what an owner inherits. */
import { removedOptions, resolveOptions, unknownOptionsOf } from './resolve-options.js';
import { serviceOptions } from './service-options.js';

const REMEDY = 'and some defaults have changed. Remove it after the steps in docs/upgrading/versions.md.';
const table = { ...serviceOptions, ...removedOptions('strict') };

class WithField {
  readonly defaults = '0.9';
}

class WithGetter {
  get defaults() {
    return '0.9';
  }
}

it.each([
  ['a literal', { defaults: '0.9' }],
  ['a field of a class', new WithField()],
  ['a getter of a class', new WithGetter()],
])('refuses a removed option in %s', (_form, given) => {
  const message = `Shop: the option "defaults" no longer exists, ${REMEDY}`;
  expect(() => resolveOptions('Shop', table, given)).toThrow(message);
  expect(unknownOptionsOf('Shop', table, given)).toEqual([message]);
});

it('refuses a removed option that is false, and a removed value', () => {
  expect(unknownOptionsOf('Shop', table, { strict: false, propagation: false })).toEqual([
    `Shop: the option "propagation" can no longer be false, ${REMEDY}`,
    `Shop: the option "strict" no longer exists, ${REMEDY}`,
  ]);
});

it('names the upgrade steps before any invalid option', () => {
  expect(() => resolveOptions('Shop', table, { errorDetails: 'all', defaults: '0.9' })).toThrow(REMEDY);
});

it('calls an option unknown if its owner never had it, and suggests no removed one', () => {
  expect(unknownOptionsOf('Shop', table, { observables: 'await', default: 1 })).toEqual([
    'Shop: the option "observables" is unknown. The options are errorDetails, isFailure, propagation.',
    'Shop: the option "default" is unknown. The options are errorDetails, isFailure, propagation.',
  ]);
});

it('inherits nothing from an automatic mock', () => {
  const mock = new Proxy({}, { get: () => () => undefined });
  expect(resolveOptions('Shop', serviceOptions, {}, mock)).not.toHaveProperty('isFailure');
});
