/** Each entry point of the client sends a program that still passes a removed option to the upgrade steps. */
import type { DynamicModule } from '@nestjs/common';
import { Test } from '@nestjs/testing';
import { AssentClient, GlobalTransaction } from './index.js';
import { AssentModule } from './nest/index.js';

const baseUrl = 'http://coordinator.invalid';
const REMEDY = 'and some defaults have changed. Remove it after the steps in docs/upgrading/versions.md.';

const start = (module: DynamicModule) => Test.createTestingModule({ imports: [module] }).compile();

function factoryOf(options: object) {
  return class {
    createAssentOptions = () => options;
  };
}

/** Like a configuration class, it has no own member with the name of the option. */
function withGetter(name: string, value: unknown): object {
  return Object.create(Object.defineProperty({ baseUrl }, name, { get: () => value })) as object;
}

describe.each<[string, string, (options: object) => unknown]>([
  ['new AssentClient', 'AssentClient', (options) => new AssentClient(options as never)],
  ['forRoot', 'AssentModule', (options) => start(AssentModule.forRoot(options))],
  ['an async factory', 'AssentModule', (options) => start(AssentModule.forRootAsync({ useFactory: async () => options }))],
  ['useClass', 'AssentModule', (options) => start(AssentModule.forRootAsync({ useClass: factoryOf(options) }))],
])('%s', (_entry, owner, create) => {
  it.each([
    ['defaults', '0.9', 'no longer exists'],
    ['propagation', false, 'can no longer be false'],
  ])('refuses %s: %p, in a literal and in an instance', async (name, value, problem) => {
    for (const options of [{ baseUrl, [name]: value }, withGetter(name, value)])
      await expect(async () => create(options)).rejects.toThrow(`${owner}: the option "${name}" ${problem}, ${REMEDY}`);
  });

  it('calls strict unknown, because it never had that option', async () => {
    await expect(async () => create({ baseUrl, strict: true })).rejects.toThrow('the option "strict" is unknown');
  });
});

it('refuses an unknown option of the decorator when its class loads', () => {
  const decorator = GlobalTransaction({ idempotencyKey: false, defaults: '0.9' } as never);
  expect(() => decorator({}, 'place', { value: start })).toThrow('the option "defaults" is unknown');
});
