/** The state of a subscription, and the commands that change it. */
import type { Contract } from 'assent/client';
import { z } from 'zod';

export const CENTS_PER_SEAT = 900;

export const NewSubscription = z.object({ card: z.string().max(200), seats: z.int().positive(), since: z.iso.date() });
export const Subscription = NewSubscription.extend({
  id: z.string(),
  status: z.enum(['active', 'paused', 'declined', 'cancelled']),
  /** The next month to bill, counted from 0. */
  month: z.int(),
});
export type Subscription = z.infer<typeof Subscription>;

export const Command = z.discriminatedUnion('type', [
  z.strictObject({ type: z.enum(['pause', 'resume', 'cancel']) }),
  z.strictObject({ type: z.literal('change'), addSeats: z.int32().optional(), card: NewSubscription.shape.card.optional() }),
]);
export type Command = z.infer<typeof Command>;

/** All commands share one signal name, so the saga reads them in their order of arrival. */
export type Billing = { 'billing.subscription': Contract<Subscription, Subscription, { command: Command }> };

const STATUS_AFTER = { pause: 'paused', resume: 'active', cancel: 'cancelled' } as const;

export function apply(state: Subscription, command: Command): Subscription {
  if (command.type !== 'change') return { ...state, status: STATUS_AFTER[command.type] };
  return { ...state, card: command.card ?? state.card, seats: Math.max(1, state.seats + (command.addSeats ?? 0)) };
}

/** Midnight UTC on the day of the month on which the subscription began, or on the last day of a shorter month. */
export function dueAt({ since, month }: Subscription): Date {
  const first = new Date(since);
  const [year, dueMonth] = [first.getUTCFullYear(), first.getUTCMonth() + month];
  return new Date(Math.min(Date.UTC(year, dueMonth, first.getUTCDate()), Date.UTC(year, dueMonth + 1, 0)));
}

export function invoiceOf(state: Subscription) {
  const period = dueAt(state).toISOString().slice(0, 'YYYY-MM'.length);
  return { subscription: state.id, period, card: state.card, amount: state.seats * CENTS_PER_SEAT };
}
export type Invoice = ReturnType<typeof invoiceOf>;
