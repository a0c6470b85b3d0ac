/** The details of a `BusinessRejection` reach the saga function and its caller, in both test kits. */
import { BusinessRejection, createParticipant, type SagaContext } from 'assent/participant/standalone';
import { AxiosError, AxiosHeaders } from 'axios';
import { playSaga, TestCoordinator } from '../index.js';

const reject = (details: unknown) => () => Promise.reject(new BusinessRejection('SOLD_OUT', 'no', details));
const caught = (error: { details?: unknown }) => ({ details: error.details });
const cyclic: Record<string, unknown> = {};
cyclic.self = cyclic;

afterEach(() => jest.restoreAllMocks());

const sources: Record<string, (saga: SagaContext, details: unknown) => Promise<unknown>> = {
  'a step': (saga) => saga.step('shop.take', {}),
  'an inline step': (saga, details) => saga.run('take', reject(details), { undo: 'none' }),
  'a value': (saga, details) => saga.value('stock', reject(details)),
};

describe.each(Object.entries(sources))('the details of %s', (_name, source) => {
  it.each([[{ left: 3, at: ['ü', null] }], [0], [null], ['']])('arrive as %j in every replay', async (details) => {
    const stubs = { 'shop.take': reject(details) };
    const code = async (_: object, saga: SagaContext) => {
      const seen = await source(saga, details).catch(caught);
      await saga.sleep(1_000);
      return seen;
    };
    expect((await playSaga(code, {}, stubs)).result).toEqual({ details });
    const uncaught = await playSaga((_: object, saga: SagaContext) => source(saga, details), {}, stubs);
    expect(uncaught.rejection).toEqual({ code: 'SOLD_OUT', message: 'no', details });
  });

  it('reach the caller of a TestCoordinator', async () => {
    const coordinator = new TestCoordinator({ 'shop.take': reject({ left: 3 }) });
    const flows = createParticipant({ name: 'flows', coordinator });
    const order = flows.saga('order', (_: object, saga) => source(saga, { left: 3 }));
    await flows.start();
    const { cause } = await order.run({}).finally(() => flows.stop());
    expect(cause).toMatchObject({ kind: 'rejection', code: 'SOLD_OUT', details: { left: 3 } });
  });
});

it.each([
  ['the limit is 4096', 'x'.repeat(4_095)],
  ['are not JSON', cyclic],
  ['are not JSON', { cents: 1n }],
  ['are not JSON', () => 1],
  ['contain', JSON.parse('{"__proto__":1}')],
])('keeps the rejection, and warns of details that cannot be sent: %s', async (words, details) => {
  const warn = jest.spyOn(process, 'emitWarning').mockImplementation();
  const { rejection } = await playSaga((_: object, saga: SagaContext) => sources['an inline step']!(saga, details), {}, {});
  expect(rejection).toEqual({ code: 'SOLD_OUT', message: 'no' });
  expect(warn).toHaveBeenCalledWith(expect.stringContaining(words));
});

describe('an error inside the details', () => {
  const detailsAfter = async (details: unknown) => {
    const { rejection } = await playSaga(
      (_: object, saga: SagaContext) => saga.step('shop.take', {}),
      {},
      { 'shop.take': reject(details) },
    );
    return rejection?.details;
  };

  it('loses its stack, and the request with its credentials', async () => {
    const error = new AxiosError('Declined', 'ERR_BAD_REQUEST', { headers: new AxiosHeaders({ authorization: 'Bearer secret' }) });
    const sent = { name: 'AxiosError', message: 'Declined', code: 'ERR_BAD_REQUEST' };
    expect(await detailsAfter({ left: 2, error, attempts: [{ error }] })).toEqual({ left: 2, error: sent, attempts: [{ error: sent }] });
  });

  it('keeps the texts and numbers that the application has given it', async () => {
    const errors = [Object.assign(new Error(), { row: 3, reason: 'No such article' })];
    expect(await detailsAfter({ errors })).toEqual({ errors: [{ row: 3, reason: 'No such article' }] });
  });
});
