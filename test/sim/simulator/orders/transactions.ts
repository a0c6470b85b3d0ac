/** The transactions in the life of an order. All steps of one get the same payload, from which they can repeat their change after a restore. */
import type { BeginRequest } from '@assent/engine';
import type { BranchDefinition, Definition } from '@assent/protocol';
import { requestOf } from '../initiator/index.js';
import type { CheckoutPlan, Steps } from '../participant/checkout.js';
import type { Purchase } from '../participant/order-steps.js';

/** Some units of a purchase that go back. */
export interface GoodsReturn extends Purchase {
  readonly returnId: string;
  /** The number of units that go back. */
  readonly returns: number;
}

/** Attempts do not run out: before the pivot a deadline ends the saga, behind it an exhausted step would wait for an operator. */
const policy: Definition['policy'] = { name: 'slow', version: 1 };

/** `inventory.hold`, then the order opens. From then on only the expiry takes the units away. */
export function reserve(purchase: Purchase): BeginRequest {
  return saga(`${purchase.order}.reserve`, purchase, ['inventory.hold', pivot('order.open')]);
}

export function expire(purchase: Purchase): BeginRequest {
  return message(`${purchase.order}.expire`, purchase, 'order.expire', { delayMs: purchase.delayMs });
}

export function release(purchase: Purchase): BeginRequest {
  return message(`${purchase.order}.release`, purchase, 'inventory.release');
}

export function pay(purchase: Purchase, payment: string): BeginRequest {
  const steps = ['order.pay', 'inventory.sellHeld', pivot('payment.charge'), 'order.confirm'];
  return saga(`${purchase.order}.${payment}`, { ...purchase, payment }, steps);
}

export function ship(purchase: Purchase): BeginRequest {
  return message(`${purchase.order}.ship`, purchase, 'shipping.prepare');
}

export function handedOver(purchase: Purchase): BeginRequest {
  return message(`${purchase.order}.handed-over`, purchase, 'order.shipped');
}

export function returnBeforeHandOver(goods: GoodsReturn): BeginRequest {
  const steps = ['order.return', pivot('shipping.withdraw'), 'payment.refund', 'inventory.takeBack', 'order.returned'];
  return saga(gidOf(goods), goods, steps);
}

export function returnAfterHandOver(goods: GoodsReturn): BeginRequest {
  return saga(gidOf(goods), goods, [pivot('order.return'), 'payment.refund', 'inventory.inspect', 'order.returned']);
}

export function gidOf({ order, returnId }: GoodsReturn): string {
  return `${order}.${returnId}`;
}

/** The same steps, named by a function of the order service. */
export function asCode({ gid, definition }: BeginRequest): BeginRequest {
  const answers = definition.branches.map(
    ({ id, endpoint, payload, pivot }): Steps => ({ [id]: { ...endpoint, payload: JSON.parse(payload) as object, pivot } }),
  );
  const plan: CheckoutPlan = { answers, spares: {}, mood: 'follows its plan' };
  const code = { endpoint: { contract: 'order.checkout' }, payload: JSON.stringify(plan), notes: [] };
  return requestOf(gid, { ...definition, code, branches: [] });
}

interface Step {
  readonly contract: string;
  readonly pivot: boolean;
}

function pivot(contract: string): Step {
  return { contract, pivot: true };
}

function saga(gid: string, payload: object, steps: readonly (string | Step)[]): BeginRequest {
  const branches = steps.map((step) => branchOf(typeof step === 'string' ? { contract: step, pivot: false } : step, payload));
  const chain = branches.map((branch, index) => (index === 0 ? branch : { ...branch, after: [branches[index - 1]!.id] }));
  return requestOf(gid, { pattern: 'saga', driver: 'coordinator', policy, stepwise: false, branches: chain });
}

function message(gid: string, payload: object, contract: string, delay: Pick<Definition, 'delayMs'> = {}): BeginRequest {
  const branches = [branchOf({ contract, pivot: false }, payload)];
  return requestOf(gid, { pattern: 'message', driver: 'coordinator', policy, stepwise: false, ...delay, branches });
}

function branchOf({ contract, pivot }: Step, payload: object): BranchDefinition {
  const id = contract.split('.')[1]!;
  const common = { after: [], compensate: 'default', run: 'coordinator' } as const;
  return { id, endpoint: { contract }, payload: JSON.stringify(payload), pivot, ...common };
}
