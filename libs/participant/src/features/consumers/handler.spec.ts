/** The names of consumers, which are stored, and so must survive upgrades and renamings. */
import { aHandler, resolving } from '../../../test/support/consumed-events.js';
import { ConsumerNames } from './consumer-names.js';
import { type DeclaredConsumer, handlerOf, handlersOf, type OutcomeHandler, unhandledConsumerOf } from './handler.js';

const service = { name: 'shop', formerly: ['first', 'second'], retry: {} };
const declaration = { type: 'Orders', method: 'pack', topic: 'placed', options: {}, isOnlyDeclaration: true, handle: () => undefined };

/** Returns the name that the start prints for each of these handlers. */
function printedNames(...handlers: Partial<DeclaredConsumer>[]): string[] {
  try {
    handlersOf(
      service,
      handlers.map((fields) => ({ ...declaration, ...fields, options: {} })),
    );
  } catch (error) {
    return [...String(error).matchAll(/consumer: '(.+)'/g)].map(([, name]) => name!);
  }
  throw new Error('The handlers were accepted without names');
}

/** A handler that has taken the printed name, unless its options have another. */
function declare({ options, ...fields }: Partial<DeclaredConsumer> = {}): OutcomeHandler {
  return handlerOf(service, { ...declaration, ...fields, options: { consumer: printedNames(fields)[0], ...options } });
}

const BY_CLASS = { options: { consumer: 'shop-Orders-pack' } };

describe('the name of a consumer', () => {
  it.each([
    [{ topic: 'order.placed' }, /^shop-order_placed-pack$/],
    [{ topic: undefined, transaction: '*' }, /^shop-tx-any-pack$/],
    [{ method: 'a$b' }, /^shop-placed-a_b-[0-9a-f]{8}$/],
    [{ method: 'x'.repeat(52) }, /^shop-placed-x{52}$/],
    [{ method: 'x'.repeat(53) }, /^shop-placed-x{43}-[0-9a-f]{8}$/],
  ])('is derived from %j', (fields, name) => {
    expect(printedNames(fields)).toEqual([expect.stringMatching(name)]);
  });

  it('is derived from the class if another class has the same method for the same events', () => {
    const names = printedNames({}, { type: 'Mails' }, { type: 'Books', topic: 'paid' });
    expect(names).toEqual(['shop-Orders-pack', 'shop-Mails-pack', 'shop-paid-pack']);
  });

  it('fits its column for the messages without a handler', () => {
    expect(unhandledConsumerOf('x'.repeat(64))).toMatch(/^x{54}\.unhandled$/);
  });

  it('lists the valid and unambiguous names that it may have had', () => {
    const defaults = ['first-placed-pack', 'second-placed-pack'];
    const byClass = ['first-Orders-pack', 'second-Orders-pack'];
    expect(declare().name).toMatchObject({ isDerived: true, formerly: [...defaults, 'shop-Orders-pack', ...byClass] });
    expect(declare({ type: '$' }).name.formerly).toEqual(defaults);
    expect(declare(BY_CLASS).name.formerly).toEqual(byClass);
    expect(declare({ isOnlyDeclaration: false }).name.formerly).toEqual(defaults.toReversed());
    expect(declare({ ...BY_CLASS, isOnlyDeclaration: false }).name.formerly).toEqual([]);
    expect(declare({ options: { consumer: 'own' } }).name).toMatchObject({ isDerived: false, formerly: [], durable: 'shop=own' });
  });

  it.each([
    ['a name from its events', declare({ topic: 'a-b' }), ['first=first-a-b-pack', 'shop-Minified-pack', 'first-Orders-pack']],
    ['a name from its class', declare(BY_CLASS), ['first-Orders-pack']],
    ['a chosen name', declare({ options: { consumer: 'own' } }), ['own', 'first=own']],
  ])('continues only its own durable consumers if it is %s', (_, { name }, own) => {
    const durables = [
      'first=first-a-b-pack',
      'shop-Minified-pack',
      'first-Orders-pack',
      'other-Orders-pack',
      'own',
      'first=own',
      'other=own',
    ];
    expect(durables.filter((durable) => name.continues(durable, ''))).toEqual(own);
  });

  it('continues any durable consumer that has served the same class and method', () => {
    expect(declare(BY_CLASS).name.continues('any', 'Orders.pack')).toBe(true);
  });
});

describe('the consumers of a service', () => {
  const [NEW, FORMER] = ['shop-placed-pack', 'first-placed-pack'];

  function namesOf(
    options: object = {},
    handlers: OutcomeHandler[] = [aHandler({ consumer: 'b' }), declare(), aHandler({ consumer: 'a' })],
  ) {
    const records = resolving({
      allNamesOf: ['shop'],
      inheritedNames: new Map(),
      hasWaitingLetters: false,
      hasEvents: false,
      hasStarted: false,
      otherOwner: null,
      storeRenamings: null,
      inherit: null,
    });
    const names = new ConsumerNames({ name: 'shop', nats: null, ...options }, records as never, () => handlers);
    const stored = async (...declared: OutcomeHandler[]) => (await names.underStoredNames(declared)).map(({ consumer }) => consumer);
    return { records, names, stored };
  }

  it.each([
    [null, [[NEW, FORMER]]],
    [{}, []],
  ])('inherit a name with events, and store it once unless NATS does (nats: %j)', async (nats, inherited) => {
    const { records, names, stored } = namesOf({ nats });
    records.hasEvents.mockImplementation((name) => name === FORMER);
    expect(await stored(declare(), aHandler())).toEqual([FORMER, 'placed']);
    await names.store();
    await names.store();
    expect(records.inherit.mock.calls).toEqual(inherited);
    expect(records.storeRenamings.mock.calls).toEqual([['shop', []]]);
  });

  it('inherit no name that another handler has, and none for a transaction', async () => {
    const { records, stored } = namesOf();
    records.inheritedNames.mockResolvedValue(new Map([[NEW, FORMER]]));
    expect(await stored(declare(), aHandler({ consumer: FORMER }))).toEqual([NEW, FORMER]);
    expect(await stored({ ...declare(), topic: null }, aHandler())).toEqual([NEW, 'placed']);
  });

  it.each([
    ['hold', FORMER],
    ['report', NEW],
  ] as const)('that %s use %s if the former consumer has only started', async (order, expected) => {
    const { records, stored } = namesOf();
    records.hasStarted.mockImplementation((name) => name === FORMER);
    expect(await stored(declare({ options: { order } }))).toEqual([expected]);
  });

  it('keep an inherited name after their method has been renamed', async () => {
    const { records, stored } = namesOf();
    records.inheritedNames.mockResolvedValue(new Map([[NEW, FORMER]]));
    expect(await stored(declare({ method: 'ship', options: { consumer: NEW } }))).toEqual([FORMER]);
  });

  it('claim their chosen names in order, up to the first conflict', async () => {
    const { records, names } = namesOf();
    records.otherOwner.mockResolvedValue('other');
    expect(await names.claim()).toMatch(/^a: the service other/);
    expect(records.otherOwner).toHaveBeenCalledTimes(1);
  });

  it('ask again who owns their names if the database could not tell', async () => {
    const { records, names } = namesOf();
    records.otherOwner.mockRejectedValueOnce(new Error('no database')).mockResolvedValue('other');
    await names.requireOwnership();
    await expect(names.requireOwnership()).rejects.toThrow('the service other uses this consumer name');
  });
});
