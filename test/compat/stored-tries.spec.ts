/** Sagas with tries, as a coordinator has stored them in format 6. The recorded rows never change. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { childGidOf, expectedBranches, type Loaded, load, view } from '@assent/protocol';
import type { SagaContext } from '@assent/saga';
import { saga as newSaga, patient } from '../../libs/protocol/test/driven.js';
import { Exchange } from '../../libs/saga/test/exchange.js';

const rows = JSON.parse(gunzipSync(readFileSync(join(__dirname, 'stored-tries.json.gz'))).toString()) as Omit<Loaded, 'policy'>[];

/** The function that has run the open sagas. */
async function order(saga: SagaContext, payload: { readonly id: string; readonly wait?: number }): Promise<void> {
  if (payload.id === 'parent') await saga.child('shop.part', payload, { id: 'part' });
  else await saga.try('shop.hold', payload, { id: 'hold' });
  if (payload.wait !== undefined) await saga.signal('paid', { timeoutMs: payload.wait });
  await saga.step('shop.pay', payload, { id: 'pay', pivot: true });
  await saga.step('shop.ship', payload, { id: 'ship' });
}

/** Loads a saga five minutes after its start. */
function resumed(gid: string): Exchange {
  const tx = load({ ...rows.find(({ origin }) => origin.gid === gid)!, policy: patient });
  return new Exchange(order, {}, Object.assign(newSaga(), { tx, nowMs: tx.createdAtMs + 300_000 }));
}

it.each([
  ['waiting', 'hold'],
  ['parent', 'part'],
])('replays the saga "%s", and confirms "%s" before it ships', async (gid, held) => {
  const exchange = resumed(gid);
  await exchange.signal('paid').next();
  await exchange.succeed('pay').next();
  expect(exchange.coordinator.due).toEqual([`${held} confirm`]);
  await exchange.finish();
  expect(exchange.coordinator.tx.status).toBe('committed');
});

it('repeats a failed confirm before it ships', () => {
  const { coordinator } = resumed('confirming');
  expect(coordinator.due).toEqual(['hold confirm']);
  expect(coordinator.call('hold').due).toEqual(['ship deliver']);
});

it.each([
  ['commit', 'hold confirm'],
  ['abort', 'hold cancel'],
] as const)('lets a held child follow the %s of its parent', (decision, due) => {
  const { coordinator } = resumed(childGidOf('parent', 'part'));
  expect(coordinator.apply({ kind: 'parentDecided', decision }).due).toEqual([due]);
});

it.each([
  ['committed', 'confirm', 'done'],
  ['aborted', 'cancel', 'nothing'],
])('shows and reconciles the try of the saga that has %s', (gid, op, state) => {
  const { tx } = resumed(gid).coordinator;
  expect(view(tx, 1, 0, []).branches[0]).toMatchObject({ kind: 'tcc', forward: { op: 'try' }, end: { op, outcome: 'succeeded' } });
  expect(expectedBranches(tx)[0]).toMatchObject({ branch: 'hold', state });
});
