/** One order with its customer and its parcel: payments, cancels, returns and the hand-over come at random times, also at once. */
import type { SimRandom, Timeline } from '../kernel/index.js';
import type { Purchase } from '../participant/order-steps.js';
import type { Desk } from './desk.js';

const ACCOUNTS = ['rich', 'poor'] as const;
export const skus = ['common', 'rare'] as const;
const MAX_UNITS = 5;
const TIME_TO_PAY_MS = [300, 4_000] as const;
const PAYMENTS = [0, 1, 1, 2, 3];
const RETURNS = [0, 0, 1, 2];
const CANCELS = 0.25;
/** From the order to its last return. */
const LIFE_MS = 9_000;
const HAND_OVERS = 3;
const AGAIN_AFTER_MS = [50, 700] as const;

export interface CustomerContext {
  readonly timeline: Timeline;
  readonly random: SimRandom;
  readonly desk: Desk;
  /** Database time. */
  readonly nowMs: () => number;
}

export class Customer {
  constructor(
    private readonly order: string,
    private readonly context: CustomerContext,
  ) {}

  async run(): Promise<void> {
    const { random, desk } = this.context;
    const purchase = this.choose();
    await this.insist(() => desk.place(purchase));
    const during = (share: number) => random.between(0, share);
    const acts: Promise<void>[] = [];
    const payments = random.pick(PAYMENTS);
    for (let payment = 1; payment <= payments; payment += 1)
      acts.push(this.later(during(purchase.delayMs * 1.1), () => desk.pay(purchase, `payment-${payment}`)));
    const returns = random.pick(RETURNS);
    for (let index = 1; index <= returns; index += 1) {
      const goods = { ...purchase, returnId: `return-${index}`, returns: random.int(1, purchase.quantity) };
      acts.push(this.later(during(LIFE_MS), () => desk.giveBack(goods)));
    }
    if (random.chance(CANCELS)) acts.push(this.later(during(LIFE_MS), () => desk.cancel(purchase)));
    for (let time = 0; time < HAND_OVERS; time += 1) acts.push(this.later(during(LIFE_MS), () => desk.handOver(purchase)));
    await Promise.all(acts);
  }

  private choose(): Purchase {
    const { random, nowMs } = this.context;
    const delayMs = Math.round(random.between(...TIME_TO_PAY_MS));
    const [account, sku] = [random.pick(ACCOUNTS), random.pick(skus)];
    return { order: this.order, account, sku, quantity: random.int(1, MAX_UNITS), delayMs, payUntilMs: nowMs() + delayMs };
  }

  private async later(afterMs: number, act: () => Promise<boolean>): Promise<void> {
    await this.context.timeline.pause(afterMs);
    await this.insist(act);
  }

  /** Repeats a request until its outcome is known. */
  private async insist(act: () => Promise<boolean>): Promise<void> {
    const { timeline, random } = this.context;
    while (!(await act())) await timeline.pause(random.between(...AGAIN_AFTER_MS));
  }
}
