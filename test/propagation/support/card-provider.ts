/** A payment provider that ignores idempotency keys and counts every request, so that a test sees each repeat. */
import { Latch } from '../../../libs/participant/test/support/latch.js';
import { until } from '../../support/until.js';

export interface Charge {
  /** The provider takes the money of a `lost` card, but its answer does not arrive. */
  readonly card: 'good' | 'declined' | 'lost';
}

interface ProviderRequest {
  readonly gid: string;
  readonly op: string;
  readonly idempotencyKey: string;
}

export class CardProvider {
  readonly requests: ProviderRequest[] = [];
  isAway = false;
  private held: Latch | undefined;

  async send({ card }: Charge, { gid, op, idempotencyKey }: ProviderRequest): Promise<'accepted' | 'declined'> {
    if (this.isAway) throw new Error('The provider has refused the connection');
    this.requests.push({ gid, op, idempotencyKey });
    await this.held?.opened;
    if (card === 'lost') throw new Error('The provider did not answer');
    return card === 'good' ? 'accepted' : 'declined';
  }

  /** Withholds the answers to further requests until `answer`. */
  hold(): void {
    this.held = new Latch();
  }

  answer(): void {
    this.held?.open();
    this.held = undefined;
  }

  opsOf(gid: string): string[] {
    return this.requests.filter((request) => request.gid === gid).map(({ op }) => op);
  }

  untilReached(gids: readonly string[]): Promise<void> {
    return until('the orders have reached the provider', () => gids.every((gid) => this.opsOf(gid).length > 0));
  }
}
