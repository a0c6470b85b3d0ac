/** A node does not parse a long saga again for each signal, and never mistakes its own last state for that of another node. */
import { type Code, responds, Sagas } from '../../test/sagas.js';
import type { Engine } from '../engine.js';
import type { EngineOptions } from '../options.js';

const listening: Code = ({ journal }) => responds({ steps: { [`wait-${journal.length}`]: { signal: 'go' } } });

async function signal(sagas: Sagas, id: string, engine: Engine = sagas.engine): Promise<void> {
  await sagas.signal('go', { id }, engine);
  await sagas.world.clock.advance(2_000);
}

async function afterTenSignals(options: Partial<EngineOptions> = {}): Promise<Sagas> {
  const sagas = await Sagas.with(listening, undefined, {}, options);
  await sagas.begin({ policy: 'own' });
  for (let count = 0; count < 10; count += 1) await signal(sagas, `s${count}`);
  return sagas;
}

/** Returns whether reading the saga parses its row. */
async function parses(sagas: Sagas): Promise<boolean> {
  const parse = jest.spyOn(JSON, 'parse');
  await sagas.get();
  const texts = parse.mock.calls.map(([text]) => text);
  parse.mockRestore();
  return texts.includes(sagas.world.row('g').definition);
}

const lastSignalsOf = (sagas: Sagas) => sagas.stored().definition.code!.signals!.slice(10);

it('remembers the state of a long saga without an owner for a minute', async () => {
  const sagas = await afterTenSignals();
  expect([sagas.world.row('g').owner, await parses(sagas)]).toEqual([null, false]);
  await sagas.world.clock.advance(60_000);
  expect(await parses(sagas)).toBe(true);
});

it('forgets the oldest state when the next one needs its memory', async () => {
  const sagas = await afterTenSignals({ maxInMemoryChars: 16 * 10_000 });
  expect(await parses(sagas)).toBe(false);
  await sagas.begin({ gid: 'other', policy: 'own' });
  for (let count = 0; count < 10; count += 1) {
    await sagas.world.clock.settled(sagas.engine.signal('other', { id: `s${count}`, name: 'go', payload: '{}', by: 'local' }));
    await sagas.world.clock.advance(2_000);
  }
  expect(await parses(sagas)).toBe(true);
});

it('keeps a signal that another node has stored meanwhile', async () => {
  const sagas = await afterTenSignals();
  await signal(sagas, 'there', (await sagas.world.start('b')).engine);
  await signal(sagas, 'here');
  expect(lastSignalsOf(sagas)).toMatchObject([{ id: 'there' }, { id: 'here' }]);
});

it('does not use a state whose commit was lost, although the row has reached the same version again', async () => {
  const sagas = await afterTenSignals();
  const { world } = sagas;
  const before = world.row('g');
  await signal(sagas, 'lost');
  const { version } = world.row('g');
  world.database.transactions.set('g', before);
  await signal(sagas, 'there', (await world.start('b')).engine);
  expect(world.row('g').version).toBe(version);
  await signal(sagas, 'here');
  expect(lastSignalsOf(sagas)).toMatchObject([{ id: 'there' }, { id: 'here' }]);
});
