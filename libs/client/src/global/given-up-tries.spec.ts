/** What a method and its caller learn after the coordinator has aborted a transaction that no participant has rejected. */
import { BusinessRejection } from '@assent/context';
import { ConflictException } from '@nestjs/common';
import { captureWarnings } from '../../../../test/support/warnings.js';
import { TestShop } from '../../test/test-shop.js';
import { BranchUndecidedError } from '../index.js';

let shop: TestShop;

captureWarnings('has no database that Assent can see');
beforeEach(() => {
  shop = new TestShop();
});

const charge = () => shop.assent.try('card.charge', {});
const failureOf = (call: Promise<unknown>) => call.catch((error: unknown) => error);
const undecided = { name: 'BranchUndecidedError', branch: 'card.charge' };
const aborting = { name: 'AssentRequestError', code: 'already_aborting' };

describe('after the attempts of a try are exhausted', () => {
  const place = (work: () => unknown) => shop.place(work, { policy: 'brief' });
  /** Stops waiting for the try at once, and lets the coordinator give up on it. */
  const leaveCharge = () => failureOf(shop.assent.try('card.charge', {}, { timeoutMs: 0 })).then(() => shop.coordinator.advance(5_000));

  beforeEach(() => {
    shop.onCharge = () => Promise.reject(new Error('The provider has answered with 503'));
  });

  it('the first try that meets the abort is undecided, and later tries and the commit are told that it is aborting', async () => {
    const errors: unknown[] = [];
    const placing = place(async () => {
      await leaveCharge();
      for (const call of [charge, charge, () => shop.reserve(), () => shop.book.store()]) errors.push(await failureOf(call()));
    });
    await expect(placing).rejects.toMatchObject(undecided);
    expect(errors).toMatchObject([undecided, aborting, aborting, aborting]);
  });

  it('a loop that repeats undecided tries ends, and its caller gets no rejection', async () => {
    const untilDecided = (): Promise<unknown> =>
      charge().catch((error: Error) => (error instanceof BranchUndecidedError ? untilDecided() : Promise.reject(error)));
    await expect(place(untilDecided)).rejects.toMatchObject(undecided);
  });

  it('a method that commits by returning gets no rejection', async () => {
    await expect(place(leaveCharge)).rejects.toMatchObject(undecided);
  });
});

describe('a rejection', () => {
  it.each(['DECLINED', 'payload_invalid', 'attempts_exhausted'])('with the code %s stays one when it is repeated', async (code) => {
    shop.onCharge = () => Promise.reject(new BusinessRejection(code, 'No'));
    const rejected = { name: 'BranchRejectedError', code };
    await expect(shop.place(() => failureOf(charge()).then(charge))).rejects.toMatchObject(rejected);
  });
});

describe('after the deadline', () => {
  const late = () => shop.reserve().then(() => shop.coordinator.advance(60_000));

  it('the method is told that it is aborting, so that no loop inside it retries', async () => {
    let inside: unknown;
    const placing = shop.place(async () => {
      inside = await failureOf(late().then(charge));
      throw inside;
    });
    await expect(placing).rejects.toMatchObject({ name: 'AssentUnavailableError', code: 'deadline_passed' });
    expect(inside).toMatchObject(aborting);
  });

  it('a late return under commitsOnReturn may be repeated', async () => {
    const options = { idempotencyKey: () => 7, commitsOnReturn: true };
    await expect(shop.place(late, options)).rejects.toMatchObject({ code: 'deadline_passed' });
    await shop.place(() => shop.reserve(), options);
    expect(await shop.soldAtLast()).toBe(1);
  });

  it("the method's own exception stays", async () => {
    const own = new ConflictException('The cart is gone');
    await expect(shop.place(() => late().then(() => Promise.reject(own)))).rejects.toBe(own);
  });
});
