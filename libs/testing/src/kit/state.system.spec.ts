/** The data that a scenario's `state` may return. Each form must show a lost write, and must not fail a correct saga. */
import { randomBytes, randomUUID } from 'node:crypto';
import { change, data, listed, overlap, useMarket } from '../../test/market.js';

useMarket();

const meanwhile = () => change('stock', 5);
const correct = (state: () => unknown) => overlap({ run: listed({ take: 2 }), meanwhile, state });
const restoring = (state: () => unknown) => overlap({ run: listed({ takeAndRestore: 2 }), meanwhile, state });
let counter = 1_000;

class Item {
  readonly #stock = data.stock;
  readonly shelf = { items: [this] };

  get stock(): number {
    return this.#stock;
  }

  get supplier(): never {
    throw new Error('The relation is not loaded');
  }
}

const FORMS: [string, () => unknown, string[]][] = [
  ['a live object', () => data, []],
  ['a BigInt', () => 2n ** 70n + BigInt(data.stock), []],
  ['a Date', () => [new Date(data.stock), new Date(Number.NaN)], []],
  ['a Buffer', () => Buffer.from([data.stock]), []],
  ['a Map with objects as keys', () => new Map([[{ stock: data.stock }, 1]]), []],
  ['a Set', () => new Set([data.stock]), []],
  ['an iterator', () => [data.stock].values(), []],
  ['an entity with private fields and a cycle', () => new Item(), []],
  ['a model with toJSON', () => ({ connection: new WeakMap(), toJSON: () => data }), []],
  ['a result of pg', () => ({ rows: [data], rowCount: 1, fields: [], _parsers: [Number] }), []],
  ['a result of mysql2', () => [[data], [{ columnType: 3, _buf: randomBytes(8) }]], []],
  ['rows in any order', () => (counter++ % 2 === 0 ? [data, {}] : [{}, data]), []],
  ['generated columns', () => [{ id: counter++, at: new Date(counter), stock: data.stock }], ['state[].at', 'state[].id']],
  ['generated keys', () => new Map([[randomUUID(), data.stock]]), ['the keys of state']],
  ['generated values beside others', () => [[randomUUID(), data.stock]], ['state[][]']],
  ['generated parts of a text', () => `order-${counter++} ${randomUUID()}:${data.stock}`, ['state']],
];

it.each(FORMS)('compares %s', async (_name, state, ignored) => {
  expect(await correct(state)).toMatchObject({ warnings: [], ignored });
  await expect(restoring(state)).rejects.toThrow('are not isolated');
});

it('ignores a time in whole seconds, whenever the next second begins', async () => {
  for (const readsPerSecond of [5, 12, 17, 20]) {
    let reads = 0;
    const report = await correct(() => ({ stock: data.stock, at: new Date(Math.floor(reads++ / readsPerSecond) * 1_000) }));
    expect(report).toMatchObject({ warnings: [], ignored: ['state.at'] });
  }
});

it('ignores the numbers of new rows and the references to them, but not a number that is used twice', async () => {
  const state = () => ({ orders: data.rows, lines: data.rows.map(({ id, count }) => ({ orderId: id, count })) });
  const report = await overlap({ run: listed({ book: 1 }), meanwhile: listed({ book: 2 }), state });
  expect(report.ignored).toEqual(['state.lines[].orderId', 'state.orders[].id']);
  const run = async () => data.rows.push({ id: data.rows.length + 1, status: (await listed({ take: 1 })()).status });
  await expect(overlap({ run, meanwhile: run })).rejects.toThrow('are not isolated');
});

it('shows only the differences of a large state', async () => {
  const others = Array.from({ length: 200 }, (_, sku) => ({ sku, stock: 1 }));
  const state = () => ({ others, items: [...others, { sku: 'tea', stock: data.stock }] });
  await expect(restoring(state)).rejects.toThrow('With this overlap: { items: [{ sku: "tea", stock: 5 }] } (shortened)');
});

const mails: string[] = [];

it.each<[string, () => unknown]>([
  ['"state" returns undefined', () => undefined],
  ['state.stock is a promise', () => ({ stock: Promise.resolve(1) })],
  ['state.stock is a function', () => ({ stock: () => 1 })],
  ['state.cache is a WeakMap without readable fields', () => ({ cache: new WeakMap() })],
  ['Nothing is left to compare', () => [{ sku: 'tea', stock: counter++ }]],
  ['"state" differs between two identical runs', () => mails.push('hello') && mails],
  ['no such table', () => Promise.reject(new Error('no such table'))],
])('fails with: %s', async (text, state) => {
  await expect(correct(state)).rejects.toThrow(text);
});

it.each<[string, () => unknown]>([
  ['"state" is the same whether or not the requests run', () => []],
  ['The number state.sold differs between identical runs', () => ({ stock: data.stock, sold: counter++ })],
])('warns with: %s', async (text, state) => {
  expect((await overlap({ run: listed({ take: 2 }), meanwhile, state, strict: false })).warnings).toEqual([expect.stringContaining(text)]);
});
