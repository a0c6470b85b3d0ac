/** The orders of the scenarios with an external branch, and what their services send to the provider. */

export interface Order {
  /** Also the gid of its transaction. */
  readonly id: string;
  readonly pattern: 'tcc' | 'saga';
  readonly cents: number;
  readonly isDeclined: boolean;
  /** Such an order fails after its payment, which must then be undone. */
  readonly isSoldOut: boolean;
  /** How long the provider takes for each request. */
  readonly delayMs: number;
  /** The provider carries out the first request of this kind, and then cuts its connection. */
  readonly losesAnswerOf: Phase | null;
}

/** A try or an action is `forward`, and a confirm, a cancel or a compensation is the `end`. */
export type Phase = 'forward' | 'end';

export interface ProviderRequest {
  readonly op: 'authorize' | 'capture' | 'void' | 'charge' | 'refund';
  readonly order: Order;
  readonly key: string;
  /** Which instance of the payment service has sent it. */
  readonly instance: number;
  /** Absent if the request creates a payment. */
  readonly paymentId?: string | undefined;
}

export const DECLINED_STATUS = 402;

/** Under the policy `standard`, a call answers "pending" after 1.8 s and times out after 3 s. */
function delayOf(index: number): number {
  if (index % 31 === 1) return 3_500;
  return index % 11 === 4 ? 2_000 : 20;
}

function lostAnswerOf(index: number): Phase | null {
  if (index % 19 === 3) return 'forward';
  return index % 13 === 6 ? 'end' : null;
}

/** The periods have no common divisor, so a full run has the combinations too, such as a decline whose answer is lost. */
export function orderOf(index: number): Order {
  return {
    id: `order-${index}`,
    pattern: index % 2 === 0 ? 'tcc' : 'saga',
    cents: 1_000 + index,
    isDeclined: index % 9 === 5,
    isSoldOut: index % 7 === 2,
    delayMs: delayOf(index),
    losesAnswerOf: lostAnswerOf(index),
  };
}
