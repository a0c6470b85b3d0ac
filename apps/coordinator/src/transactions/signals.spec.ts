/** How many transactions a request by key reads if many sagas share that key. */
import type { StoredTransaction } from '@assent/engine';
import type { Status } from '@assent/protocol';
import { codeSaga } from '../../../../libs/engine/test/requests.js';
import type { MemoryTransactionStore } from '../../../../test/sim/simulator/stores/index.js';
import { type ApiHarness, startApi } from '../../../../test/support/coordinator/api-harness.js';
import { scriptedEngine, viewOf } from '../../../../test/support/coordinator/scripted-engine.js';
import { StoreHandle } from '../rest/handles.js';

let api: ApiHarness;
beforeEach(async () => {
  api = await startApi();
  api.use(scriptedEngine({ storeStarted: async () => undefined, getCurrent: async (gid) => viewOf(codeSaga(gid)) }));
});
afterEach(() => api.app.close());

interface Saga {
  readonly status: Status;
  readonly contract?: string;
}

const finished = (length: number, contract?: string) =>
  Array.from({ length }, (): Saga => ({ status: 'committed', ...(contract && { contract }) }));

/** Stores the sagas, oldest first and as `saga-0` and so on, and requests the one that their key names. */
async function getByKey(sagas: readonly Saga[]) {
  const { store, search } = api.app.get(StoreHandle).get();
  for (const [index, { status, contract = 'order.checkout' }] of sagas.entries()) {
    const definition = JSON.stringify({ branches: [], code: { endpoint: { contract } } });
    const row = { gid: `saga-${index}`, businessKey: 'ada', createdAtMs: index, status, definition, progress: '{}' };
    (store as unknown as MemoryTransactionStore).database.transactions.set(row.gid, row as StoredTransaction);
  }
  const page = jest.spyOn(search, 'page').mockClear();
  const response = await api.app.inject('/v1/sagas?saga=order.checkout&key=ada');
  const pages = await Promise.all(page.mock.results.map(({ value }) => value as ReturnType<typeof search.page>));
  return { body: response.json<object>(), cost: { pages: pages.length, rows: pages.flatMap(({ items }) => items).length } };
}

it('reads no more for 300 finished sagas of a key than for 30', async () => {
  const few = await getByKey(finished(30));
  const many = await getByKey(finished(300));
  expect(many.body).toMatchObject({ gid: 'saga-299' });
  expect(many.cost).toEqual(few.cost);
});

it('notices a second unfinished saga behind hundreds of finished ones', async () => {
  const { body } = await getByKey([{ status: 'active' }, ...finished(300), { status: 'active' }]);
  expect(body).toMatchObject({ code: 'key_ambiguous' });
});

it('finds a finished saga behind 999 of another function', async () => {
  const { body } = await getByKey([...finished(1), ...finished(999, 'order.refund')]);
  expect(body).toMatchObject({ gid: 'saga-0' });
});
