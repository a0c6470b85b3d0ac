/**
 * The faults of the processes and of the provider. Each strikes at the worst moment, when the provider has carried out a request and the
 * payment service does not know that yet.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { comesTrue, until } from '../../../support/until.js';
import type { ServiceProcess } from '../stack/index.js';
import type { Phase, ProviderRequest } from './orders.js';
import { phaseOf } from './provider.js';
import { type PaymentStack, settledView } from './stack.js';

export interface Harm {
  readonly kind: string;
  /** The kind of request during which it strikes. */
  readonly during: Phase;
  /** The instance of the payment service that must have sent the request. */
  readonly instance?: number;
  strike(): Promise<void> | void;
  heal(caught: ProviderRequest): Promise<void>;
}

/** From a fault until its victim was back, in milliseconds since the epoch. */
export interface Outage {
  readonly fromMs: number;
  readonly untilMs: number;
}

/** Longer than the two seconds after which a run renews its lease. */
const AWAY_MS = 3_000;
/** Longer than the lease of ten seconds. */
const FROZEN_MS = 12_000;
const STRIKES_WITHIN_MS = 60_000;

function killOf(name: string, victim: ServiceProcess, during: Phase): Harm {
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

/** The instance wakes only after the other one has taken its run for dead, without which the order could neither end nor be parked. */
function freezeOf(stack: PaymentStack, instance: number): Harm {
  const victim = stack.payments[instance]!;
  return {
    kind: 'participant paused',
    during: 'forward',
    instance,
    strike: () => victim.pause(),
    async heal({ order }) {
      const isSettled = async () => (await settledView(stack, order.id)) !== null;
      await sleep(FROZEN_MS);
      await until(`${order.id} is settled without its frozen instance`, isSettled, { everyMs: 250 }).finally(() => victim.resume());
    },
  };
}

/** `first` has a fault for each victim, and `further` has the kills during the other kind of request. */
export function harmsOf(stack: PaymentStack): Record<'first' | 'further', readonly Harm[]> {
  const { provider, database, coordinator, order, payments } = stack;
  const instanceKill = (instance: number, during: Phase): Harm => ({ ...killOf('participant', payments[instance]!, during), instance });
  const later = (comeBack: () => Promise<void>) => () => sleep(AWAY_MS).then(comeBack);
  return {
    first: [
      killOf('order service', order, 'forward'),
      instanceKill(0, 'forward'),
      killOf('coordinator', coordinator, 'forward'),
      { kind: 'provider away', during: 'forward', strike: () => provider.close(), heal: later(() => provider.open()) },
      instanceKill(1, 'end'),
      { kind: 'database killed', during: 'forward', strike: () => database.killHard(), heal: later(() => database.restart()) },
      freezeOf(stack, 0),
    ],
    further: [instanceKill(1, 'forward'), instanceKill(0, 'end'), killOf('coordinator', coordinator, 'end')],
  };
}

/** Waits for a fitting request, strikes, and heals. Returns `null` if no such request has reached the provider. */
export async function inflict({ provider, balancer, payments }: PaymentStack, harm: Harm): Promise<Outage | null> {
  const route = (takesCalls: (instance: number) => boolean) => {
    if (harm.instance === undefined) return;
    balancer.spreadOver(payments.filter((_, instance) => takesCalls(instance)).map(({ port }) => port));
    balancer.cutAll();
  };
  const hits: { readonly caught: ProviderRequest; readonly fromMs: number }[] = [];
  route((instance) => instance === harm.instance);
  provider.trap = {
    matches: (request) => phaseOf(request) === harm.during && request.instance === (harm.instance ?? request.instance),
    async strike(caught) {
      const fromMs = Date.now();
      await harm.strike();
      route((instance) => instance !== harm.instance);
      hits.push({ caught, fromMs });
    },
  };
  await comesTrue(() => hits.length > 0, { withinMs: STRIKES_WITHIN_MS });
  provider.trap = null;
  const [hit] = hits;
  if (hit !== undefined) await harm.heal(hit.caught);
  route(() => true);
  return hit === undefined ? null : { fromMs: hit.fromMs, untilMs: Date.now() };
}
