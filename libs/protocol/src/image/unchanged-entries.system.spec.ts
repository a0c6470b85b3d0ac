/** Remembering the entries of a long transaction changes neither its rows nor its calls. */
import { deepStrictEqual } from 'node:assert';
import { describeAgainInMatrix, runsAllDatabases } from '../../../../test/support/databases.js';
import { type Driven, saga } from '../../test/driven.js';
import { KINDS, LongRun } from '../../test/long-runs.js';
import { referenceImageOf, referenceSegmented, unseen } from '../../test/reference-encoder.js';
import {
  historyOf,
  type Image,
  imageOf,
  isSegment,
  load,
  MAX_HISTORY_BYTES,
  planFor,
  type StoredText,
  segmented,
  type Transaction,
  withSegments,
} from '../index.js';
import { isHistoryTooLarge } from '../step/history.js';

/** Set `ASSENT_TEST_SEEDS` for a longer search. */
const SEEDS = Array.from({ length: Number(process.env.ASSENT_TEST_SEEDS ?? (runsAllDatabases ? 3 : 1)) }, (_, at) => 1_000_003 * (at + 1));

/** A change in place would go unnoticed by what is remembered. On a frozen state, it throws. */
function freeze(value: unknown): void {
  if (typeof value !== 'object' || value === null || Object.isFrozen(value)) return;
  for (const member of Object.values(Object.freeze(value))) freeze(member);
}

function loaded(tx: Transaction, row: Image): Transaction {
  return load({ origin: tx, image: withSegments(row, row.texts ?? []), policy: tx.policy, version: 1, finishedAtMs: null });
}

/** The order of the texts means nothing, and neither does the place of an id that is an integer among the outcomes. */
function withoutOrder({ progress, texts = [], ...columns }: Image): object {
  return {
    ...columns,
    progress: progress && JSON.stringify(JSON.parse(progress)),
    texts: texts.toSorted((a, b) => (a.hash < b.hash ? -1 : 1)),
  };
}

function bodiesOf(tx: Transaction): readonly string[] {
  return [historyOf(tx), ...planFor(tx, tx, Number.MAX_SAFE_INTEGER).invokes.map(({ payload }) => payload)];
}

describeAgainInMatrix.each(KINDS)('a generated %s', (kind) => {
  it.each(SEEDS)('has the rows of the reference encoder, and the calls of a node that remembers nothing (seed %i)', (seed) => {
    const run = new LongRun(kind, seed);
    let stored: readonly StoredText[] = [];
    let durable: Transaction | undefined;
    for (const tx of run.states()) {
      freeze(tx);
      deepStrictEqual(bodiesOf(tx), bodiesOf(unseen(tx)));
      // Several events often share a write.
      if (run.chance(0.5) && !tx.definition.isErased) continue;
      const [image, reference] = [imageOf(tx), referenceImageOf(tx)];
      deepStrictEqual(image, reference);
      const write = tx.definition === durable?.definition ? 'same' : 'grown';
      const [row, expected] = [segmented(image, stored, write, tx), referenceSegmented(reference, stored, write)];
      deepStrictEqual(withoutOrder(row), withoutOrder(expected));
      deepStrictEqual(loaded(tx, row), loaded(tx, expected));
      if (run.chance(0.2)) deepStrictEqual(segmented(imageOf(tx), stored, write, tx), row);
      const hasFailed = run.chance(0.2);
      if (!hasFailed) [stored, durable] = [row.texts ?? [], tx];
    }
    expect(stored.some(isSegment)).toBe(true);
  });
});

function withStep(driven: Driven, result: string): Driven {
  const id = `s${driven.tx.branches.length}`;
  return driven.request({ [id]: { inline: true, check: 'c' } }).call(id, { kind: 'succeeded', result });
}

function sagaAfter(steps: number, result: string): Driven {
  const driven = saga({ rules: 2, payload: '"é"' }).request({ price: { value: 1 } });
  for (let count = 0; count < steps; count += 1) withStep(driven, result);
  return driven;
}

it('serializes no more for a step after 150 others than after 22', () => {
  const result = JSON.stringify('x'.repeat(2_048));
  const serializedChars = (driven: Driven) => {
    const writeAndCall = ({ tx }: Driven) => [segmented(imageOf(tx), [], 'grown', tx), historyOf(tx)];
    writeAndCall(driven);
    const stringify = jest.spyOn(JSON, 'stringify');
    writeAndCall(withStep(driven, result));
    const texts = stringify.mock.results.map(({ value }) => String(value));
    stringify.mockRestore();
    // The ids of the journal are still written as one list.
    return texts.filter((text) => !text.startsWith('["price"')).join('').length;
  };
  expect(serializedChars(sagaAfter(150, result))).toBeLessThan(1.5 * serializedChars(sagaAfter(22, result)));
});

it('measures a long history to the byte', () => {
  const { tx, history } = sagaAfter(20, JSON.stringify('é🧾x'.repeat(5_000)));
  const bytes = Buffer.byteLength(`${JSON.stringify({ payload: history.payload, steps: history.steps })},"result":`);
  const payload = '1'.repeat(MAX_HISTORY_BYTES - bytes);
  expect(isHistoryTooLarge(tx, [{ payload }])).toBe(false);
  expect(isHistoryTooLarge(tx, [{ payload: `${payload}1` }])).toBe(true);
});
