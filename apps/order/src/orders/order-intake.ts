/** Decides which steps of an order run, and how long its customer waits: repeats, admission, the sold-out cache and time limits. */
import type { Server } from 'node:http';
import { ServiceProblem } from '@assent/service';
import { Injectable, Logger, type OnApplicationBootstrap, type OnApplicationShutdown } from '@nestjs/common';
import { HttpAdapterHost } from '@nestjs/core';
import { AssentClient, type Waiting } from 'assent/client';
import { OrderOptions } from '../configuration.js';
import { Admission, probeCoordinator, probeOptions } from './admission.js';
import { NewConnections } from './new-connections.js';
import { type Order, type OrderOutcome, type PlaceOrder, storedOutcomeOf } from './order.js';
import { Orders } from './orders.js';
import { SoldOut } from './sold-out.js';
import { within } from './within.js';

/**
 * The minimum time limit of an order. A shorter `waitMs` only asks for early responses, so exceeding it does not indicate an overload or an
 * outage.
 */
const SHORTEST_TIME_LIMIT_MS = 2_000;
/** The minimum timeout for storing an order, however short `waitMs` is, because giving up earlier would turn the request into an error. */
const SHORTEST_STORE_LIMIT_MS = 5_000;
/** The extra time after `waitMs` for receiving the coordinator's response and storing the outcome. */
const GRACE_MS = 500;
const WARN_EVERY_MS = 60_000;

/** A single shared error, because capturing a stack trace for every shed order would cost an overloaded service too much time. */
const overloaded = new ServiceProblem(
  503,
  'overloaded',
  'The shop has more orders than it can process, so this request has stored nothing. Repeat it later with the same Idempotency-Key.',
);
const timedOut = new ServiceProblem(
  503,
  'outcome_unknown',
  'The database has not responded in time, so the order may or may not be stored. Repeat the request with the same Idempotency-Key.',
);

/** The steps of an order, in sequence. A repeated request skips those that are done. */
interface OrderSteps {
  price(): Promise<Order>;
  /** `waitMs` is the rest of the time for which the customer waits. */
  store(draft: Order, waitMs: number): Promise<Order>;
  /** Returns `null` if the transaction is still undecided. */
  run(order: Order, waiting: Waiting): Promise<OrderOutcome | null>;
  record(order: Order, outcome: OrderOutcome): Promise<Order>;
}

interface StartedOrder {
  readonly order: Order;
  /** Resolves with the order once its transaction is decided or the wait has timed out. */
  readonly decided: Promise<Order>;
}

@Injectable()
export class OrderIntake implements OnApplicationBootstrap, OnApplicationShutdown {
  private readonly logger = new Logger(OrderIntake.name);
  private readonly probeClient: AssentClient;
  private readonly admission: Admission;
  private readonly soldOut: SoldOut;
  private readonly connections = new NewConnections();
  private readonly timeLimitMs: number;
  private readonly storeLimitMs: number;
  private warnedAtMs = Number.NEGATIVE_INFINITY;
  /** The number of orders that were shed because of overload. */
  shed = 0;

  constructor(
    private readonly orders: Orders,
    private readonly options: OrderOptions,
    private readonly http: HttpAdapterHost,
  ) {
    const { coordinatorUrl, coordinatorKey: key, waitMs, soldOutMs = 1_000 } = options;
    this.soldOut = new SoldOut(soldOutMs);
    this.timeLimitMs = Math.max(waitMs, SHORTEST_TIME_LIMIT_MS);
    this.storeLimitMs = Math.max(waitMs, SHORTEST_STORE_LIMIT_MS);
    this.probeClient = new AssentClient({ coordinator: { urls: [coordinatorUrl], key }, ...probeOptions(this.timeLimitMs) });
    this.admission = new Admission({ timeLimitMs: this.timeLimitMs, probe: () => probeCoordinator(this.probeClient) });
  }

  onApplicationBootstrap(): void {
    this.connections.watch(this.http.httpAdapter.getHttpServer() as Server);
  }

  onApplicationShutdown(): Promise<void> {
    return this.probeClient.close();
  }

  /** The number of orders that the sold-out cache has rejected. */
  get refusedEarly(): number {
    return this.soldOut.refused;
  }

  /**
   * Takes an order through the steps that it still needs. Throws the `ServiceProblem` `overloaded` only if no order with this key is
   * stored, and `outcome_unknown` if the database is too slow.
   */
  async admit(idempotencyKey: string, wanted: PlaceOrder, steps: OrderSteps): Promise<Order> {
    const arrivedAtMs = performance.now();
    const spentMs = () => performance.now() - arrivedAtMs;
    const { order, decided } = await within(this.storeLimitMs + GRACE_MS, this.start(idempotencyKey, wanted, steps, spentMs), () =>
      Promise.reject(timedOut),
    );
    // The work continues after the response, and keeps its slot. If it fails then, `OutcomeReader` finds the order.
    return within(this.timeLimitMs + GRACE_MS - spentMs(), decided, () => order);
  }

  /** Finds or stores the order, and starts its transaction. `spentMs` returns the time since the request arrived. */
  private async start(idempotencyKey: string, wanted: PlaceOrder, steps: OrderSteps, spentMs: () => number): Promise<StartedOrder> {
    await this.connections.accepted();
    const slot = await this.admission.enter(idempotencyKey);
    if (slot === null) {
      const order = await this.orders.findOrCreate(idempotencyKey, wanted, () => this.turnAway());
      return { order, decided: Promise.resolve(order) };
    }
    let learn: ReturnType<SoldOut['admit']> = () => undefined;
    const end = (outcome: OrderOutcome | null) => {
      learn(outcome);
      slot.leave(outcome === null ? 'undecided' : 'decided');
    };
    try {
      const order = await this.orders.findOrCreate(idempotencyKey, wanted, async () => {
        learn = this.soldOut.admit(wanted.lines);
        const draft = await steps.price();
        if (spentMs() >= this.storeLimitMs) this.turnAway();
        return steps.store(draft, this.options.waitMs - spentMs());
      });
      const decided = this.decide(order, steps, spentMs(), end);
      // Prevent an unhandled rejection, because this promise is not awaited if the request has timed out.
      decided.catch(() => undefined);
      return { order, decided };
    } catch (error) {
      end(null);
      throw error;
    }
  }

  /** Runs an undecided order's transaction for the remaining wait time, and stores its outcome. Always calls `end`, even after an error. */
  private async decide(order: Order, steps: OrderSteps, spentMs: number, end: (outcome: OrderOutcome | null) => void): Promise<Order> {
    const { waitMs } = this.options;
    let outcome = order.mode === 'rpc' ? storedOutcomeOf(order) : null;
    try {
      if (order.status !== 'placed') return order;
      outcome = await steps.run(order, waitMs > 0 ? { wait: 'decided', timeoutMs: Math.max(1, waitMs - spentMs) } : {});
      return outcome === null ? order : await steps.record(order, outcome);
    } finally {
      end(outcome);
    }
  }

  private turnAway(): never {
    this.shed += 1;
    if (performance.now() - this.warnedAtMs >= WARN_EVERY_MS) {
      this.warnedAtMs = performance.now();
      this.logger.warn('More orders arrive than the shop can process, so some are turned away with 503');
    }
    throw overloaded;
  }
}
