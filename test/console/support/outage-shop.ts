/** A real service whose external branches call a provider without idempotency keys, which only notes the key as a reference. */
import { randomUUID } from 'node:crypto';
import { Action, Cancel, Compensate, Confirm, type ExternalContext, SagaStep, TccBranch, Try } from '@assent/participant';
import { openSqlite } from '../../../libs/participant/test/support/data-sources.js';
import { runService } from '../../../libs/participant/test/support/running-service.js';
import { ForgetfulTheatre } from '../../e2e/support/forgetful-theatre.js';
import { until } from '../../support/until.js';

export type PaymentState = 'reserved' | 'taken' | 'declined' | 'returned';

/** What the provider does with the request of an order before its answer is lost. Without `books`, the request never arrives. */
interface Payload {
  readonly order: string;
  readonly books?: 'paid' | 'declined' | undefined;
}

export interface Payment {
  readonly order: string;
  readonly reference: string;
  state: PaymentState;
}

export const provider = { payments: [] as Payment[], requests: 0 };

function send({ order, books }: Payload, { op, idempotencyKey: reference }: ExternalContext): never {
  provider.requests += 1;
  const paid = op === 'try' ? 'reserved' : 'taken';
  if (books !== undefined) provider.payments.push({ order, reference, state: books === 'paid' ? paid : books });
  throw new Error('The provider did not answer');
}

/** The provider's own export, as a spreadsheet program writes it. */
export function providerExport(): string {
  const rows = provider.payments.map(({ order, reference, state }) => `"${randomUUID()}","${order}","${reference}","${state}"\r\n`);
  return ['id,description,reference,state\r\n', ...rows].join('');
}

@TccBranch('theatre.hold', { external: true })
class Hold {
  @Try() authorize(payload: Payload, context: ExternalContext) {
    return send(payload, context);
  }
  @Confirm() capture(payload: Payload, context: ExternalContext) {
    return send(payload, context);
  }
  @Cancel() release(payload: Payload, context: ExternalContext) {
    return send(payload, context);
  }
}

@SagaStep('theatre.charge', { external: true })
class Charge {
  @Action() charge(payload: Payload, context: ExternalContext) {
    return send(payload, context);
  }
  @Compensate() refund(payload: Payload, context: ExternalContext) {
    return send(payload, context);
  }
}

@SagaStep('theatre.sale', { external: true, pivot: true })
class Sale {
  @Action() charge(payload: Payload, context: ExternalContext) {
    return send(payload, context);
  }
}

/** The orders are parked at their cancel, compensation, pivot and try. */
const KINDS = [
  { pattern: 'tcc', branch: { contract: 'theatre.hold' } },
  { pattern: 'saga', policy: 'standard', branch: { contract: 'theatre.charge' } },
  { pattern: 'saga', branch: { contract: 'theatre.sale', pivot: true } },
  { pattern: 'tcc', policy: 'patient', deadlineMs: 3_600_000, branch: { contract: 'theatre.hold' } },
];

export async function openShop(): Promise<ForgetfulTheatre> {
  return ForgetfulTheatre.around(await runService(await openSqlite()(), {}, [Hold, Charge, Sale]));
}

/** Places an order for each entry, with the keys `order-FIRST` and so on, and waits until all are parked. Returns the gids by key. */
export async function placeOrders(shop: ForgetfulTheatre, first: number, fates: readonly Payload['books'][]): Promise<Map<string, string>> {
  const gids = new Map<string, string>();
  for (const [place, books] of fates.entries()) {
    const { branch, ...kind } = KINDS[place % KINDS.length]!;
    const order = `order-${first + place}`;
    const branches = [{ id: 'card', ...branch, payload: { order, books } }];
    gids.set(order, await shop.begin({ deadlineMs: 3_600_000, ...kind, name: 'checkout', key: order, branches }));
  }
  await until('all orders are parked', async () => {
    const parked = new Set((await shop.query("SELECT gid FROM attention WHERE kind = 'parked'")).map(({ gid }) => gid));
    return [...gids.values()].every((gid) => parked.has(gid));
  });
  return gids;
}
