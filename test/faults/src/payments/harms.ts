/**
 * The faults of the processes and of the provider. Each strikes inside a saga of the payments module, when Stripe has carried out its
 * request and the saga does not know that yet.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { comesTrue } from '../../../support/until.js';
import type { ServiceProcess } from '../stack/index.js';
import { EXPIRE, type PageCustomers } from './page-customers.js';
import { type PaymentsShop, WAIT_MS } from './stack.js';
import type { Hooks, StripeRequest } from './stripe-front.js';

type Saga = 'open' | 'wait' | 'watch' | 'refund';

export interface Harm {
  readonly kind: string;
  readonly during: Saga;
  /** The instance of the payment service that must run the saga. */
  readonly instance?: number;
  /** The saga gets Stripe's response only after this has returned. */
  strike(request: StripeRequest): Promise<void> | void;
  heal(): Promise<void>;
}

const DATABASE_AWAY_MS = 3_000;
const PROVIDER_AWAY_MS = 3 * WAIT_MS;
/** Longer than two requests, each of which the example's client gives up after ten seconds. */
const PROVIDER_HANGS_MS = 25_000;
const STRIKES_WITHIN_MS = 60_000;

/** The wait sends the first request to expire a link, unless the order was cancelled. The watcher sends the others. */
function sagaOf({ route, id }: StripeRequest, customers: PageCustomers): Saga | null {
  if (route === '/v1/checkout/sessions') return 'open';
  if (route === '/v1/refunds') return 'refund';
  if (route !== EXPIRE) return null;
  return customers.hasTimedOut(id) ? 'wait' : 'watch';
}

function killOf(name: string, victim: ServiceProcess, during: Saga): Harm {
  let earlierEnd: string | null = null;
  return {
    kind: `${name} killed`,
    during,
    strike() {
      earlierEnd = victim.end;
      return victim.killHard();
    },
    async heal() {
      await victim.start();
      if (earlierEnd !== null) throw new Error(earlierEnd);
    },
  };
}

function instanceKillOf({ payments }: PaymentsShop, instance: number, during: Saga): Harm {
  return { ...killOf('payment service', payments[instance]!, during), instance };
}

/** The abort then meets a look whose outcome is unknown. */
function withCancellation(kill: Harm, customers: PageCustomers): Harm {
  const strike = async (request: StripeRequest) => {
    await customers.cancel(request.id);
    await kill.strike(request);
  };
  return { ...kill, strike };
}

export function harmsOf(shop: PaymentsShop, customers: PageCustomers): readonly Harm[] {
  const { front, database } = shop;
  const after = (ms: number, comeBack: () => Promise<void> | void) => () => sleep(ms).then(comeBack);
  return [
    killOf('order service', shop.order, 'refund'),
    instanceKillOf(shop, 0, 'open'),
    killOf('coordinator', shop.coordinator, 'refund'),
    instanceKillOf(shop, 1, 'wait'),
    { kind: 'provider away', during: 'open', strike: () => front.close(), heal: after(PROVIDER_AWAY_MS, () => front.open()) },
    withCancellation(instanceKillOf(shop, 0, 'wait'), customers),
    killOf('inventory service', shop.inventory, 'open'),
    instanceKillOf(shop, 1, 'watch'),
    { kind: 'database killed', during: 'open', strike: () => database.killHard(), heal: after(DATABASE_AWAY_MS, () => database.restart()) },
    instanceKillOf(shop, 0, 'refund'),
    { kind: 'provider hangs', during: 'open', strike: () => front.hang(), heal: after(PROVIDER_HANGS_MS, () => front.recover()) },
  ];
}

/** Waits until the harm's saga runs, strikes, and heals. Returns false if that saga never ran. */
export async function inflict(shop: PaymentsShop, customers: PageCustomers, harm: Harm): Promise<boolean> {
  const { hooks } = shop.front;
  const strikes: Promise<void>[] = [];
  const trap: Hooks = {
    async afterEffect(request) {
      const isOfVictim = request.instance === (harm.instance ?? request.instance);
      if (!isOfVictim || sagaOf(request, customers) !== harm.during) return;
      hooks.delete(trap);
      strikes.push(Promise.resolve(harm.strike(request)));
      await strikes[0];
    },
  };
  if (harm.instance !== undefined) shop.routeTo(harm.instance);
  hooks.add(trap);
  const hasStruck = await comesTrue(() => strikes.length > 0, { withinMs: STRIKES_WITHIN_MS });
  hooks.delete(trap);
  await strikes[0];
  if (harm.instance !== undefined) shop.routeTo('both');
  if (hasStruck) await harm.heal();
  return hasStruck;
}
