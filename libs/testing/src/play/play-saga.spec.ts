import type { Contract, SagaContext } from '@assent/client';
import { StepRefusedError } from '@assent/client';
import { captureWarnings } from '../../../../test/support/warnings.js';
import { playSaga, refuses } from '../index.js';

captureWarnings('The saga takes 60000 ms', 'has used 150 of its 200 entries');

type Shop = {
  'stock.take': Contract<{ n: number }>;
  'payment.charge': Contract<{ account: string; amount: number }, { receipt: number }>;
  'mail.thank': Contract<{ to: string }>;
};

interface Order {
  readonly account: string;
  readonly other?: string;
}

class Checkout {
  private readonly price = 12;

  async run({ account, other }: Order, saga: SagaContext<Shop>) {
    const amount = await saga.value('amount', () => this.price);
    await saga.step('stock.take', { n: 1 });
    await saga.sleep(60_000);
    let paidBy = account;
    try {
      await saga.step('payment.charge', { account, amount }, { pivot: true });
    } catch (error) {
      if (!(error instanceof StepRefusedError) || other === undefined) throw error;
      await saga.step('payment.charge', { account: other, amount }, { pivot: true });
      paidBy = other;
    }
    await saga.step('mail.thank', { to: paidBy });
    return { paidBy };
  }
}

describe('playing a saga without a coordinator', () => {
  const checkout = new Checkout();
  const code = checkout.run.bind(checkout);
  const done = () => undefined;
  const charge = ({ account }: { account: string }) => (account === 'ada' ? refuses('NO_FUNDS') : { receipt: 1 });

  it('returns what the function returns, and the steps', async () => {
    const played = await playSaga(code, { account: 'bob' }, { 'stock.take': done, 'payment.charge': charge, 'mail.thank': done });
    const paidBy: string | undefined = played.result?.paidBy;
    expect([played.status, paidBy, played.sleptMs]).toEqual(['committed', 'bob', 60_000]);
    expect(played.steps.map(({ id }) => id)).toEqual(['stock.take', 'payment.charge', 'mail.thank']);
    expect(played.steps[1]?.payload).toEqual({ account: 'bob', amount: 12 });
  });

  it('lets a participant refuse', async () => {
    const branches = { 'stock.take': done, 'payment.charge': charge, 'mail.thank': done };
    const refused = await playSaga(code, { account: 'ada' }, branches);
    expect(refused).toMatchObject({ status: 'aborted', rejection: { code: 'NO_FUNDS' }, steps: [{}, { refused: { code: 'NO_FUNDS' } }] });
    const replaced = await playSaga(code, { account: 'ada', other: 'bob' }, branches);
    expect(replaced).toMatchObject({ status: 'committed', result: { paidBy: 'bob' } });
    expect(replaced.steps.map(({ id }) => id)).toEqual(['stock.take', 'payment.charge', 'payment.charge-2', 'mail.thank']);
  });

  const chance = async (_payload: object, saga: SagaContext<Shop>) => {
    await saga.step('stock.take', { n: Math.random() });
  };
  const reading = async (_payload: object, saga: SagaContext<Shop>) => {
    await saga.step('payment.charge', { account: 'bob', amount: 1 }, { pivot: true });
    await saga.step('stock.take', { n: 1 });
  };
  const endless = async (_payload: object, saga: SagaContext<Shop>) => {
    for (let n = 0; ; n += 1) await saga.step('stock.take', { n });
  };

  it('fails for a function that is not deterministic', async () => {
    await expect(playSaga(chance, {}, { 'stock.take': done })).rejects.toThrow('the step "stock.take" has run with other content');
  });

  it('fails for a saga that a coordinator would not complete', async () => {
    await expect(playSaga(reading, {}, { 'payment.charge': charge, 'stock.take': refuses('SOLD_OUT') })).rejects.toThrow(
      'The pivot "payment.charge" has committed the saga, but "stock.take" is refused with SOLD_OUT',
    );
    await expect(playSaga(endless, {}, { 'stock.take': done })).rejects.toThrow('more than 200 steps');
    await expect(playSaga(reading, {}, {})).rejects.toThrow('no function for "payment.charge"');
  });

  it('checks types: payloads, contracts and results', () => {
    // @ts-expect-error an account that is a number
    const payload = () => playSaga(code, { account: 1 }, {});
    // @ts-expect-error an unknown contract
    const contract = () => playSaga(code, { account: 'ada' }, { 'stock.give': done });
    // @ts-expect-error a receipt that is a text
    const result = () => playSaga(code, { account: 'ada' }, { 'payment.charge': () => ({ receipt: 'r' }) });
    expect([payload, contract, result]).toHaveLength(3);
  });
});
