/** One order's payment: its books at the provider, and the handlers of its branch, written with the habits that teams have. */
import type { Claim, RunEnd } from '../../../libs/participant/src/core/barrier/index.js';
import type { SimProcess, SimRandom, Timeline } from '../simulator/kernel/index.js';

/** Shortly after the hour for which Assent repeats, so that a repeat that is too late charges again. */
const KEY_KEPT_MS = 4_000_000;

/** `second chance` is declined once, and the provider does not remember a decline. */
export type Card = 'good' | 'declined' | 'second chance';
/** What the try does if it finds its own row, which it writes before it calls the provider. */
export type Guard = 'none' | 'returns nothing' | 'rejects';

export interface ProviderWeather {
  isAway: boolean;
  lostAnswers: number;
}

interface Surroundings {
  readonly timeline: Timeline;
  readonly random: SimRandom;
  readonly provider: ProviderWeather;
}

const DECLINED = { kind: 'rejected', code: 'DECLINED', message: 'declined' } as const;
const failure = (message: string) => ({ kind: 'failed', error: new Error(message) }) as const;

export class Payment {
  readonly books = { charges: 0, captures: 0, refunds: 0 };
  /** How many requests of the try have reached the provider. */
  requests = 0;
  readonly triesAtMs: number[] = [];
  /** How its tries have ended, and where. */
  readonly ends: { readonly kind: RunEnd['kind']; readonly process: SimProcess }[] = [];
  hasOverlapped = false;
  hasLackedResult = false;
  private running = 0;
  private chargedAtMs = Number.NEGATIVE_INFINITY;

  constructor(
    readonly gid: string,
    readonly habits: { readonly isIdempotent: boolean; readonly card: Card; readonly guard: Guard },
    private readonly world: Surroundings,
  ) {}

  async handle({ op, forward }: Claim, process: SimProcess): Promise<RunEnd> {
    this.hasOverlapped ||= this.running > 0;
    this.running += 1;
    this.hasLackedResult ||= op !== 'try' && forward.result === null;
    const end = await (op === 'try' ? this.authorize(process) : this.request(process, () => this.finish(op, forward.result)));
    this.running -= 1;
    if (op === 'try') this.ends.push({ kind: end.kind, process });
    return end;
  }

  private async authorize(process: SimProcess): Promise<RunEnd> {
    const hasRow = this.triesAtMs.push(this.world.timeline.nowMs) > 1;
    if (hasRow && this.habits.guard === 'returns nothing') return { kind: 'succeeded', result: null };
    if (hasRow && this.habits.guard === 'rejects') return DECLINED;
    return this.request(process, () => this.charge());
  }

  private charge(): RunEnd {
    const { card, isIdempotent } = this.habits;
    const { nowMs } = this.world.timeline;
    this.requests += 1;
    if (card === 'declined' || (card === 'second chance' && this.requests === 1)) return DECLINED;
    if (!isIdempotent || nowMs - this.chargedAtMs > KEY_KEPT_MS) {
      this.books.charges += 1;
      this.chargedAtMs = nowMs;
    }
    return { kind: 'succeeded', result: '"ch_1"' };
  }

  /** The provider honours the keys of confirms and cancels. Without the id of its charge, the usual handler finds nothing to do. */
  private finish(op: string, charge: string | null): RunEnd {
    if (charge !== null) this.books[op === 'confirm' ? 'captures' : 'refunds'] = 1;
    return { kind: 'succeeded', result: null };
  }

  /** A request takes effect even if its process dies on the way. Some take longer than a call, and some longer than a lease. */
  private request(process: SimProcess, effect: () => RunEnd): Promise<RunEnd> {
    const { timeline, random, provider } = this.world;
    const wayMs = () => random.between(10, random.pick([100, 2_000, 20_000]));
    return new Promise((resolve) => {
      timeline.after(wayMs(), () => {
        const end = provider.isAway ? failure('connection refused') : effect();
        const answer = random.chance(provider.lostAnswers) ? failure('timeout') : end;
        timeline.after(wayMs(), () => process.deliver(() => resolve(answer)));
      });
    });
  }
}
