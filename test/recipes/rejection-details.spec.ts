/** A rejection sends the details that it was given, and keeps what else it holds to itself. */
import { BusinessRejection, createParticipant, type SagaContext } from 'assent/participant/standalone';
import { playSaga, TestCoordinator } from 'assent/testing';

const warnings = jest.spyOn(process, 'emitWarning').mockImplementation();
beforeEach(() => warnings.mockClear());
afterAll(() => warnings.mockRestore());

class RiskRejection extends BusinessRejection {
  constructor(override readonly details: { readonly score: number }) {
    super('DECLINED', 'no');
  }
}

class RedactedRejection extends BusinessRejection {
  override readonly details: { readonly left: number };

  constructor(details: { readonly left: number; readonly score: number }) {
    super('DECLINED', 'no', details);
    this.details = { left: details.left };
  }
}

class ProviderRejection extends BusinessRejection {}

const sources: readonly ((saga: SagaContext, reject: () => Promise<never>) => Promise<unknown>)[] = [
  (_saga, reject) => reject(),
  (saga) => saga.step('shop.take', {}),
  (saga, reject) => saga.run('take', reject, { undo: 'none' }),
  (saga, reject) => saga.value('stock', reject).finally(() => saga.step('shop.note', {})),
  (saga, reject) => saga.value('stock', reject, { errors: [BusinessRejection] }).finally(() => saga.step('shop.note', {})),
];

/** Throws the rejection from each source in both test kits, and checks what the caller receives. */
async function expectDetails(create: () => BusinessRejection, expected: unknown): Promise<void> {
  const reject = () => Promise.reject(create());
  const stubs = { 'shop.take': reject, 'shop.note': () => undefined };
  for (const source of sources) {
    const code = (_: object, saga: SagaContext) => source(saga, reject);
    const flows = createParticipant({ name: 'flows', coordinator: new TestCoordinator(stubs) });
    const { cause } = await flows
      .saga('order', code)
      .run({})
      .finally(() => flows.stop());
    expect([cause?.code, cause?.details]).toEqual(['DECLINED', expected]);
    const { rejection } = await playSaga(code, {}, stubs);
    expect(rejection).toEqual({ code: 'DECLINED', message: 'no', details: expected });
  }
}

const httpError = () => Object.assign(new Error('401'), { headers: { authorization: 'secret' } });

it.each<[string, () => BusinessRejection, RegExp]>([
  ["a subclass's own member", () => new RiskRejection({ score: 97 }), /RiskRejection.*third argument/],
  ['a member that is assigned later', () => Object.assign(new BusinessRejection('DECLINED', 'no'), { details: 1 }), /third argument/],
  ['an error', () => new BusinessRejection('DECLINED', 'no', httpError()), /is an error/],
  ['an error as the cause', () => new ProviderRejection('DECLINED', 'no', { cause: httpError() }), /ProviderRejection.*is an error/],
])('does not send %s, and warns once', async (_case, create, warning) => {
  await expectDetails(create, undefined);
  expect(warnings.mock.calls).toEqual([[expect.stringMatching(warning)]]);
  expect(create().details).toBeDefined();
});

it.each<[string, () => BusinessRejection, unknown]>([
  ['a cause that is no error', () => new BusinessRejection('DECLINED', 'no', { cause: 'limit' }), { cause: 'limit' }],
  ['only what a subclass has left of the argument', () => new RedactedRejection({ left: 3, score: 97 }), { left: 3 }],
])('sends %s', async (_case, create, details) => {
  await expectDetails(create, details);
  expect(warnings.mock.calls).toEqual([]);
});

it("gives every run the details of a value's rejection as JSON", async () => {
  const seen = new Set<unknown>();
  const code = async (_: object, saga: SagaContext) => {
    const offer = saga.value('offer', () => Promise.reject(new BusinessRejection('EXPIRED', 'no', new Date(0))));
    await offer.catch(({ details }: BusinessRejection) => seen.add(details));
    await saga.sleep(1_000);
  };
  await playSaga(code, {}, {});
  expect([...seen]).toEqual(['1970-01-01T00:00:00.000Z']);
});
