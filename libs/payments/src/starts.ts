/** Starts the sagas that outlive an order: watchers, refunds and followers. Their gids make a repeated start harmless. */
import type { AssentClient } from '@assent/client';
import type { ProviderPayment } from './provider.js';
import { businessKeyOf, contractOf, gidOf, type Payloads, type SagaKind, storedPayment } from './stored.js';

interface Start {
  readonly gid: string;
  /** The provider's id of the link or payment. */
  readonly providerId: string;
  /** Lets an operator who searches for the gid of an order's wait find this saga too. */
  readonly reference?: string | undefined;
}

export class Starts {
  /** `client` is a function, because a standalone participant creates its client on demand. */
  constructor(
    private readonly provider: string,
    private readonly client: () => AssentClient,
  ) {}

  watch(payload: Payloads['watch']): Promise<void> {
    const { linkId, keep, reference } = payload;
    return this.start('watch', payload, { gid: this.watcherOf(linkId, keep), providerId: linkId, reference });
  }

  /** True if the opening of this link has been undone, so that none of its payments counts. */
  async isUndone(linkId: string): Promise<boolean> {
    return (await this.client().get(this.watcherOf(linkId, undefined))) !== null;
  }

  /** Refunds what remains of each payment. `reference` is that of their link, if they have one. */
  async refundRests(payments: readonly ProviderPayment[], reference?: string): Promise<void> {
    for (const payment of payments.filter(({ amount }) => amount > 0)) {
      const gid = gidOf(this.provider, 'refund', payment.id, reference);
      await this.start('refund', { payment: storedPayment(payment), amount: 'rest' }, { gid, providerId: payment.id, reference });
    }
  }

  follow(payload: Payloads['follow']): Promise<void> {
    return this.start('follow', payload, { gid: gidOf(this.provider, 'follow', payload.key), providerId: payload.payment.id });
  }

  private watcherOf(linkId: string, keep: string | undefined): string {
    return gidOf(this.provider, 'watch', linkId, keep);
  }

  /** The name is that of the contract, as it is for a child. A saga that names `patient` is not refused when the coordinator is busy. */
  private async start<Kind extends SagaKind>(kind: Kind, payload: Payloads[Kind], { gid, providerId, reference }: Start): Promise<void> {
    const name = contractOf(this.provider, kind);
    const tags = reference === undefined ? [] : [`reference:${reference}`];
    await this.client()
      .handle(name)
      .start(payload, { gid, name, key: businessKeyOf(providerId), tags, policy: 'patient' });
  }
}
