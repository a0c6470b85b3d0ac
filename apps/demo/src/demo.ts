/** Runs the demo: starts all processes, places orders while services fail, reports the outcomes, and keeps serving. */

import { setTimeout as pause } from 'node:timers/promises';
import type { TransactionView } from '@assent/protocol';
import type { DemoConfiguration } from './configuration.js';
import { OrderLife } from './drive/order-life.js';
import { ORDERS, type OrderCounts, placeOrders, plannedOrders, type RequestedOrder } from './drive/place-orders.js';
import { Trouble } from './drive/trouble.js';
import { readCalls, timelineOf } from './report/timeline.js';
import { outcomeTable } from './report/totals.js';
import { callJson, Shop } from './shop.js';
import { describeState } from './stack/databases.js';
import type { Stack } from './stack/stack.js';
import { progressDisplay, type Terminal } from './terminal.js';
import { reachVerdict, reconcile, type Verdict } from './verdict.js';

/** The time limit for placing all orders. It is long enough for retries to recover from the injected failures. */
const TIME_LIMIT_MS = 120_000;
/** How long to wait for calls to appear in the coordinator's log, which is flushed at least once a second. */
const LOG_TIME_LIMIT_MS = 3_000;
const POLL_INTERVAL_MS = 200;

export class Demo {
  private readonly shop: Shop;
  private readonly life: OrderLife;

  constructor(
    private readonly configuration: DemoConfiguration,
    private readonly stack: Stack,
    private readonly terminal: Terminal,
  ) {
    this.shop = new Shop(stack.urls);
    this.life = new OrderLife({ shop: this.shop, pause: (ms) => pause(ms), nowMs: () => performance.now() });
  }

  /** Returns true if all checks pass. Throws `ProcessFailedError` if a process cannot be started. */
  async run(): Promise<boolean> {
    this.introduce();
    await this.stack.start();
    await this.shop.seed();
    await this.life.begin();
    this.terminal.printLabelled(
      'demo',
      `placing ${ORDERS} orders by TCC and sagas, with sold-out items, empty wallets, a hanging service and a crash`,
    );
    const startedAtMs = Date.now();
    const { orders, finishedNow } = await this.driveAll(startedAtMs);
    if (finishedNow < ORDERS) this.terminal.printLabelled('', `${ORDERS - finishedNow} orders were completed by an earlier run`);
    const stories = await this.life.finish();
    const verdict = await reachVerdict(orders, { urls: [this.stack.urls.coordinator], key: this.stack.keys.viewer }, this.shop);
    this.terminal.print('', ...outcomeTable(verdict.outcomes), '');
    const reconciliation = await reconcile(this.stack.urls.coordinator, this.stack.keys.operator);
    await this.showExample(verdict);
    this.terminal.print('orders that are paid later', ...stories.map(({ line }) => line), '');
    this.terminal.printLabelled('checked', ...[...verdict.totals, reconciliation].map(({ line }) => line), ...verdict.contradictions);
    if (orders.length < ORDERS) this.terminal.printLabelled('', `${ORDERS - orders.length} orders could not be placed`);
    return orders.length === ORDERS && [verdict, reconciliation, ...stories].every(({ passed }) => passed);
  }

  /** Prints commands that the user can try while the shop is running. */
  async printCommands(): Promise<void> {
    const { coordinator, order } = this.stack.urls;
    const body = '{"mode":"rpc","account":"ada","lines":[{"sku":"tea","quantity":2}]}';
    this.terminal.printLabelled(
      'try',
      `curl -s ${short(order)}/orders -H 'content-type: application/json' -H 'idempotency-key: my-order' -d '${body}'`,
      `curl -s ${short(coordinator)}/v1/me -H 'x-api-key: ${this.stack.keys.operator}'`,
      `API keys of all roles: ${this.configuration.folder}/access.json`,
      ...[...this.configuration.participants].map(
        ([name, url]) => `your service ${name} is called at ${url}, its signing key is "${name}" in ${this.stack.keysFile}`,
      ),
      `API reference: ${short(coordinator, 'http://')}/docs`,
      `console: ${short(coordinator, 'http://')}${await this.signInPath()}     Press Ctrl-C to stop`,
    );
  }

  /** Returns the path of a single-use link that signs the user in to the console. The link expires after ten minutes. */
  private async signInPath(): Promise<string> {
    const headers = { 'x-api-key': this.stack.keys.admin };
    const { status, body } = await callJson('POST', `${this.stack.urls.coordinator}/console/codes`, { headers });
    return status === 201 ? `/console/#code=${(body as { readonly code: string }).code}` : '';
  }

  private introduce(): void {
    const { coordinator, ...urls } = this.stack.urls;
    const ports = Object.entries(urls).map(([name, url]) => `${name} :${new URL(url).port}`);
    const { natsUrl } = this.stack;
    this.terminal.printLabelled(
      '',
      [`coordinator ${short(coordinator, 'http://')}`, ...ports].join('   '),
      describeState(this.configuration.databaseUrl, this.configuration.folder),
      ...(natsUrl === null ? [] : [`branch calls over NATS at ${new URL(natsUrl).host}`]),
    );
  }

  /** Places all orders while injecting failures. `finishedNow` counts the orders that this run finished, excluding earlier runs. */
  private async driveAll(startedAtMs: number): Promise<{ readonly orders: readonly RequestedOrder[]; readonly finishedNow: number }> {
    const trouble = new Trouble(this.stack.get('payment'), this.stack.get('inventory'), (ms) => pause(ms));
    const display = progressDisplay(ORDERS, process.stdout, () => performance.now());
    let last: OrderCounts = { confirmed: 0, refused: 0, retrying: 0, finishedNow: 0 };
    const progress = () => ({
      done: last.confirmed + last.refused,
      committed: last.confirmed,
      aborted: last.refused,
      retrying: last.retrying,
      trouble: trouble.inWords,
    });
    const orders = await placeOrders(plannedOrders(), {
      place: (request) => this.shop.place(request),
      onProgress: (state) => {
        last = state;
        trouble.onProgress(state.finishedNow);
        display.show(progress());
      },
      pause: (ms) => pause(ms),
      nowMs: () => performance.now(),
      startedAtMs,
      timeLimitMs: TIME_LIMIT_MS,
    });
    await trouble.recovered();
    display.end(progress());
    return { orders, finishedNow: last.finishedNow };
  }

  /** Prints the timeline of an aborted order. */
  private async showExample({ transactions }: Verdict): Promise<void> {
    const view = transactions.find(isInstructive) ?? transactions.find(({ status }) => status === 'aborted');
    if (view === undefined) return;
    const calls = await this.callsOf(view);
    this.terminal.print('timeline of an aborted order', ...timelineOf(view, calls, 'order'), '');
  }

  /** Reads the transaction's calls from the coordinator's log, and waits for them if the log has not been flushed yet. */
  private async callsOf(view: TransactionView): Promise<Awaited<ReturnType<typeof readCalls>>> {
    const attempts = view.branches.reduce((sum, { forward, end }) => sum + (forward?.attempts ?? 0) + (end?.attempts ?? 0), 0);
    const untilMs = performance.now() + LOG_TIME_LIMIT_MS;
    for (;;) {
      const calls = await readCalls(this.stack.logFileOf('coordinator'), view.gid);
      if (calls.length >= attempts || performance.now() > untilMs) return calls;
      await pause(POLL_INTERVAL_MS);
    }
  }
}

/** True if the transaction makes a good example: a TCC without retries whose payment was rejected after the stock was reserved. */
function isInstructive(view: TransactionView): boolean {
  const hadNoRetries = view.branches.every(({ forward }) => forward?.attempts === 1);
  return view.pattern === 'tcc' && view.decision?.reason?.code === 'INSUFFICIENT_FUNDS' && hadNoRetries;
}

/** `http://127.0.0.1:4100` -> `localhost:4100`. */
function short(url: string, scheme = ''): string {
  return `${scheme}localhost:${new URL(url).port}`;
}
