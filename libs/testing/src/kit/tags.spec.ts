/** The option `tags`, from every kind of start through the REST API's validation to the engine. */
import { AssentClient, GlobalTransaction, type GlobalTransactionMethodOptions, type GlobalTransactionOptions } from '@assent/client';
import { TestCoordinator } from '../index.js';

const coordinator = new TestCoordinator({ 'bank.move': () => ({}) });
const assent = new AssentClient({ coordinator });
const tags = ['customer:ada', 'order:7'];

let warnings: string[];
beforeEach(() => {
  warnings = [];
  jest.spyOn(process, 'emitWarning').mockImplementation((message) => void warnings.push(String(message)));
});
afterEach(() => jest.restoreAllMocks());
afterAll(() => coordinator.stop());

const saga = (name: string, options: object) => assent.saga(name, options).step('bank.move', {});

it('is taken by every kind of start', async () => {
  const started = [
    await saga('saga', { tags }).run(),
    await assent.tcc('tcc', { tags }).branch('bank.move', {}).run(),
    await assent.xa('xa', { tags }).branch('bank.move', {}).run(),
    await assent.message('message', { tags }).deliver('bank.move', {}).run(),
    await assent.begin({ name: 'raw', pattern: 'saga', tags: [...tags, ...tags], branches: [{ contract: 'bank.move' }] }),
    (await assent.globalTransaction('global', async () => 1, { tags })).transaction,
  ];
  expect(started.map((transaction) => transaction.tags)).toEqual(started.map(() => tags));
  expect(warnings).toEqual([expect.stringContaining('has no database that Assent can see')]);
});

it('is no part of what a repeat must have in common with its start', async () => {
  await saga('first', { gid: 'tagged', tags }).run();
  await saga('first', { gid: 'untagged' }).run();
  expect(await saga('first', { gid: 'tagged', tags: ['other'] }).run()).toMatchObject({ resumed: true, tags });
  expect(await saga('first', { gid: 'tagged' }).run()).toMatchObject({ resumed: true, tags });
  expect(await saga('first', { gid: 'untagged', tags }).run()).not.toHaveProperty('tags');
});

const many = Array.from({ length: 101 }, (_, place) => `sku:${place}`);

it.each([
  ['a control character', ['customer:a\u001b\nda', 'b\ud800'], ['customer:a da', 'b'], 'replaced'],
  ['too many tags', ['sku:0', ...many], many.slice(0, 100), 'first 100'],
  ['a long tag', ['x'.repeat(129), '🔑'.repeat(128)], ['🔑'.repeat(128)], 'more than 128'],
  ['an undefined value', ['customer:undefined', 'customer:nullable'], ['customer:nullable'], '"undefined"'],
  ['a null value', ['customer:null'], undefined, '"null"'],
  ['NaN', ['NaN'], undefined, '"NaN"'],
  ['other things than texts', [undefined, '', 7, 'a'], ['a'], 'not a text'],
  ['a text instead of a list', 'customer:ada', undefined, 'not a list'],
])('lets an order with %s succeed, and warns once', async (name, given, kept, words) => {
  const order = saga(name, { tags: given });
  expect(order.request().tags).toEqual(kept);
  const ended = await order.run({ wait: 'final' });
  expect([ended.status, ended.tags]).toEqual(['committed', kept]);
  expect(warnings).toEqual([expect.stringContaining(words)]);
});

it.each([
  ['customer:', 'no value'],
  ['tenant:7:customer:', 'no value'],
  ['customer:[object Object]', '"[object"'],
  ['day:Invalid Date', '"Invalid Date"'],
  ['customer:undefined-ada', '"undefined"'],
  ['tenant:7:customer:null', '"null"'],
  ['customer:ada ', 'a space'],
  ['customer: ada', 'a space'],
])('keeps the doubtful tag %j as it is, and warns without the id', async (tag, words) => {
  const ended = await saga(`doubt-${Buffer.from(tag).toString('hex')}`, { tags: [tag] }).run();
  expect(ended.tags).toEqual([tag]);
  expect(warnings).toEqual([expect.stringContaining(words)]);
  expect(warnings[0]).not.toContain('ada');
});

it('neither folds nor doubts ordinary tags', () => {
  const ordinary = ['customer:Ada', 'customer:ada', 'city:New York', 'status:annulled', 'name:Nan', 'vip', 'at:12:30'];
  expect(saga('ordinary', { tags: ordinary }).request().tags).toEqual(ordinary);
  expect(warnings).toEqual([]);
});

it('drops a huge run of accents without normalizing it, which would block the process', () => {
  const normalize = jest.spyOn(String.prototype, 'normalize');
  const request = saga('accents', { tags: [`a${'\u0301\u0323'.repeat(24_000)}`] }).request();
  expect(request).not.toHaveProperty('tags');
  expect(normalize).not.toHaveBeenCalled();
  expect(warnings).toEqual([expect.stringContaining('more than 128')]);
});

it('keeps a long text that fits once it is composed or cleaned', () => {
  const composed = 'ᾂ'.repeat(128);
  const request = saga('shrinking', { tags: [composed.normalize('NFD'), `customer:${'\0'.repeat(2_000)}ada`] }).request();
  expect(request.tags).toEqual([composed, 'customer: ada']);
});

it('is left out of a request if it is empty', () => {
  expect(saga('empty', { tags: [] }).request()).not.toHaveProperty('tags');
});

describe('on @GlobalTransaction', () => {
  const shared: GlobalTransactionOptions = { tags };
  const derived: GlobalTransactionMethodOptions = {
    idempotencyKey: false,
    tags: (customer: { id: string }) => [`customer:${customer.id}`],
  };
  const joined = jest.fn(() => ['inner']);

  class Shop {
    constructor(readonly client: AssentClient) {}

    @GlobalTransaction({ ...derived })
    async checkout(_customer: { id: string } | null) {
      return this.inner();
    }

    @GlobalTransaction({ idempotencyKey: false, tags: joined })
    async inner() {
      return this.client.current().gid;
    }

    @GlobalTransaction({ ...shared, idempotencyKey: false })
    async fixed() {
      return this.inner();
    }

    // @ts-expect-error The compiler refuses an async function.
    @GlobalTransaction({ idempotencyKey: false, tags: () => Promise.reject(new Error('too late')) })
    async late() {
      return this.inner();
    }
  }
  const shop = new Shop(assent);
  const tagsOf = async (gid: Promise<string>) => (await assent.get(await gid))!.tags;

  it("is a function of the method's arguments, which a method that joins does not call", async () => {
    expect(await tagsOf(shop.checkout({ id: 'ada' }))).toEqual(['customer:ada']);
    expect(joined).not.toHaveBeenCalled();
  });

  it('may be the list in options that are shared with other starts', async () => {
    expect(await tagsOf(shop.fixed())).toEqual(tags);
  });

  it('lets the order start without tags if the function fails', async () => {
    expect(await tagsOf(shop.checkout(null))).toBeUndefined();
    expect(await tagsOf(shop.late())).toBeUndefined();
    expect(warnings).toEqual([expect.stringContaining('has thrown TypeError'), expect.stringContaining('not a list')]);
  });
});
