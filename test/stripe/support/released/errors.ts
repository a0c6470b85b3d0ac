/** Two ways to handle an error that a repeat would not change. */
import { Logger } from '@nestjs/common';
import { BusinessRejection } from 'assent/participant';
import Stripe from 'stripe';

export const ignore = (code: string) => (error: { code?: string }) => {
  if (error.code !== code) throw error;
};

/** A repeat cannot mend an invalid request, such as one for 30 cents. */
export function rejectIfInvalid(error: unknown): never {
  if (!(error instanceof Stripe.errors.StripeInvalidRequestError)) throw error;
  // The cause can be your own settings, so Stripe's message is for you, and not for the customer.
  Logger.error(error.message, 'NOT_PAYABLE');
  throw new BusinessRejection('NOT_PAYABLE', 'The order cannot be paid');
}
