/** The kills and the cut responses of a run, which strike one after the other. */
import { setTimeout as sleep } from 'node:timers/promises';
import { DEADLINE_MS } from './checkout.controller.js';
import type { Owner, OwnWritesStack } from './stack.js';
import { type Link, MOMENTS, type Moment, type Trap } from './tripwires.js';

const PAIRS = ['order', 'coordinator'] as const;
const OTHERS = ['database', 'inventory', 'payment'] as const;

type Victim = (typeof PAIRS | typeof OTHERS)[number];

/** A kill at a moment hits the processes of the link that reaches it. Any other strikes at once, on its `side`. */
export type Kill = { readonly victim: Victim } & (Pick<Trap, 'moment' | 'when'> | { readonly side: number });

export const KILLS: readonly Kill[] = [
  ...MOMENTS.flatMap((moment) => [
    ...PAIRS.flatMap((victim) => (['before', 'after'] as const).map((when) => ({ victim, moment, when }))),
    ...OTHERS.map((victim) => ({ victim, moment, when: 'after' as const })),
  ]),
  ...PAIRS.flatMap((victim) => [0, 1].map((side) => ({ victim, side }))),
];

/** All processes of one owner die, and stay away until the deadline of every open order has passed. */
export interface Outage {
  readonly away: Owner;
}

/** Any other fault. `strike` returns a function that resolves when its victim has recovered. */
export interface Blow {
  readonly kind: string;
  strike(): Promise<() => Promise<unknown>>;
}

export type Harm = Kill | Outage | Blow;

export class Harms {
  readonly counts: Record<string, number> = {};
  /** Resolves when every victim so far is running again. */
  recovery = Promise.resolve();
  private readonly errors: string[] = [];

  constructor(private readonly stack: OwnWritesStack) {}

  /** A fault that was planned but never struck has tested nothing. */
  get violations(): readonly string[] {
    const missed = Object.keys(this.counts).filter((kind) => this.counts[kind] === 0);
    return [...this.errors, ...missed.map((kind) => `The fault "${kind}" never happened`)];
  }

  async plan(kill: Harm): Promise<void> {
    await this.recovery;
    if ('away' in kill) return this.keepAway(kill.away);
    if ('strike' in kill) return this.deal(kill);
    const { victim } = kill;
    if ('side' in kill) {
      this.count(`${victim} killed`, 1);
      return this.kill(victim, { instance: kill.side, node: kill.side });
    }
    const isOnLink = victim === 'order' || victim === (kill.moment === 'COMMIT' ? 'database' : 'coordinator');
    const strike = (link: Link) => this.kill(victim, link).then(() => (isOnLink ? 'cut' : 'pass'));
    this.arm(`${victim} killed ${kill.when} a ${kill.moment}`, { ...kill, strike });
  }

  cutResponse(moment: Moment): void {
    this.arm(`response to a ${moment} cut`, { moment, when: 'after', strike: async () => 'cut' });
  }

  private async deal(blow: Blow): Promise<void> {
    const recover = await blow.strike();
    this.count(blow.kind, 1);
    this.recovery = recover().then(
      () => undefined,
      (error: unknown) => void this.errors.push(String(error)),
    );
  }

  private async keepAway(owner: Owner): Promise<void> {
    const processes = this.stack.processes[owner];
    this.count(`${owner} killed for longer than the deadline`, processes.length);
    const death = Promise.all(processes.map((one) => one.killHard()));
    const comeBack = async () => {
      await death;
      await sleep(1.5 * DEADLINE_MS);
      await Promise.all(processes.map((one) => one.start()));
    };
    this.recovery = comeBack().catch((error: unknown) => void this.errors.push(String(error)));
    await death;
  }

  private arm(kind: string, trap: Trap): void {
    this.count(kind, 0);
    const strike = (link: Link) => {
      this.count(kind, 1);
      return trap.strike(link);
    };
    this.stack.tripwires.traps.add({ ...trap, strike });
  }

  private count(kind: string, times: number): void {
    this.counts[kind] = (this.counts[kind] ?? 0) + times;
  }

  /** Resolves when the victim is dead. It is started again in the background. */
  private kill(victim: Victim, { instance, node }: Link): Promise<void> {
    const { server, processes } = this.stack;
    const side = { order: instance, database: instance, coordinator: node, inventory: 0, payment: 0 }[victim];
    const service = victim === 'database' ? undefined : processes[victim][side];
    const death = this.recovery.then(() => {
      if (service?.end) this.errors.push(service.end);
      return service?.killHard() ?? server.kill(side);
    });
    this.recovery = death
      .then(() => service?.start() ?? server.restart(side))
      .catch((error: unknown) => void this.errors.push(String(error)));
    return death;
  }
}
