import { DiscoveryModule, DiscoveryService } from '@nestjs/core';
import { Test } from '@nestjs/testing';
import { sagasOf } from './decorators.js';
import { findProviders } from './providers.js';

class Ledger {}

/** Binds every function that it returns, even `constructor`, as the proxies of nestjs-cls do. */
const binding = (target: object) =>
  new Proxy(target, {
    get(of, key) {
      const value: unknown = Reflect.get(of, key);
      return typeof value === 'function' ? (value.bind(of) as unknown) : value;
    },
  });

const outsideOfRequest = () => {
  throw new Error('there is no request');
};

async function classesAmong(provider: object): Promise<object[]> {
  const providers = [{ provide: 'proxy', useFactory: () => provider }];
  const module = await Test.createTestingModule({ imports: [DiscoveryModule], providers }).compile();
  return findProviders(module.get(DiscoveryService)).map(({ type }) => type);
}

describe('a provider that is a proxy', () => {
  it.each([
    ['binds its functions', binding(() => undefined)],
    ['has no prototype', binding(Object.create(null) as object)],
    ['throws outside of a request', binding(new Proxy({}, { getPrototypeOf: outsideOfRequest }))],
  ])('does not stop the search for decorated classes if it %s', async (_, provider) => {
    expect((await classesAmong(provider)).flatMap((type) => sagasOf(type as typeof Ledger))).toEqual([]);
  });

  it('is found by the class of its target', async () => {
    expect(await classesAmong(binding(new Ledger()))).toContain(Ledger);
  });
});
