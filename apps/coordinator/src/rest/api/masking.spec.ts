import { readExactly, type TransactionView } from '@assent/protocol';
import { transactionBody, writeBody } from '@assent/transport/api';
import { maskedJson, viewFor, withMaskedTransaction } from './masking.js';

const plain = new Set(['orderId', 'lines']);
const masked = (text: string) => maskedJson(text, plain);

describe('a masked payload', () => {
  it('keeps field names, and the values of plain fields', () => {
    const payload = { orderId: 'o-7', card: { number: '4111', cvc: 123 }, notes: ['call me', null], isGift: true };
    expect(masked(JSON.stringify(payload))).toEqual({
      ...{ orderId: 'o-7', card: { number: '***', cvc: '***' } },
      ...{ notes: ['***', null], isGift: '***' },
    });
  });

  it('shows plain fields at any depth, with everything in them', () => {
    expect(masked('{"order":{"lines":[{"sku":"tea"}],"sku":"tea"}}')).toEqual({ order: { lines: [{ sku: 'tea' }], sku: '***' } });
  });

  it('masks a number that parsing has changed, and a value without fields', () => {
    expect([masked('{"orderId":9007199254740993}'), masked('"secret"'), masked('{}')]).toEqual([{ orderId: '***' }, '***', {}]);
    expect(masked('{"lines":[{"id":9007199254740993,"count":2}]}')).toEqual({ lines: [{ id: '***', count: 2 }] });
  });
});

describe('a masked transaction', () => {
  const data = readExactly('{"orderId":"o-7","card":"secret","account":9007199254740993}');
  const problem = { code: 'internal', message: 'failed', error: { code: 'internal', thrown: { name: 'Error', message: 'secret' } } };
  const succeeded = { op: 'action', outcome: 'succeeded', attempts: 1, result: data } as const;
  const step = { after: [], pivot: false, run: 'coordinator', end: null, attention: 'none' } as const;
  const view: TransactionView = {
    ...{ gid: 'g', name: 'checkout', key: null, pattern: 'saga', driver: 'coordinator', policy: { name: 'standard', version: 1 } },
    ...{ status: 'active', version: 3, mixed: false, paused: false, createdAtMs: 1, deadlineAtMs: null, finishedAtMs: null },
    decision: null,
    progress: data,
    branches: [
      { ...step, id: 'reserve', forward: succeeded },
      { ...step, id: 'charge', forward: { op: 'action', outcome: 'failed', attempts: 1, problem }, failure: problem },
    ],
    code: {
      call: succeeded,
      notes: [{ id: 'price', kind: 'value', state: 'ended', value: data }],
      signals: [{ id: 's', name: 'approved', by: 'ada', atMs: 2, payload: data }],
    },
  };
  const jsonOf = (shown: TransactionView) => writeBody({ transaction: transactionBody(shown) });

  it('shows a viewer only the plain fields of results, values, signals and progress, and no error of a handler', () => {
    const json = jsonOf(viewFor('viewer', view, plain));
    expect(json).not.toContain('secret');
    expect(json.match(/\{"orderId":"o-7","card":"\*\*\*","account":"\*\*\*"\}/g)).toHaveLength(5);
  });

  it('is the same whether its view or its stored JSON is masked', () => {
    expect(withMaskedTransaction(jsonOf(view), plain)).toEqual(JSON.parse(jsonOf(viewFor('viewer', view, plain))));
  });

  it('is not masked for an operator', () => {
    expect(viewFor('operator', view, plain)).toBe(view);
  });
});
