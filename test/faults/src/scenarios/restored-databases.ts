/**
 * Each participant, then the coordinator, is set back to a backup that was made under load, and repaired as docs/operations/backups.md says. No
 * difference may be missed or invented, and all totals must be as before.
 */
import { auditOrders } from '../audit/index.js';
import type { Shop } from '../campaign/index.js';
import type { Findings } from '../findings.js';
import { abundance, forEachIndex, market, OrderLife } from '../load/index.js';
import {
  answerOf,
  Backups,
  type ParticipantName,
  participantNames,
  Reconciliation,
  type ServiceName,
  type ShopStack,
} from '../stack/index.js';
import { findingsOf, orderLifeShop } from './order-life.js';
import { type Scenario, whyNoServer } from './scenario.js';

const inFlight = 32;
/** Each order has about five transactions. */
const ordersAfterBackup = 420;
const convergeWithinMs = 120_000;
/** Refused orders are not part of any transaction that a participant remembers, so no goods run out. */
const goods = { shelf: abundance.shelf, wallets: market.wallets };

export const restoredDatabases: Scenario = {
  name: 'restored-databases',
  title: 'Each participant, then the coordinator, is set back by 2,000 transactions and repaired by the runbook',
  losesCommits: true,
  unable: whyNoServer,
  run: (scale, shops) => shops.with(orderLifeShop, (shop) => new Restores(shop).run(Math.round(ordersAfterBackup * scale))),
};

class Restores {
  private readonly stack: ShopStack;
  private readonly backups: Backups;
  private readonly reconciliation: Reconciliation;
  private readonly violations: string[] = [];
  private readonly harms: Record<string, number> = {};
  private readonly life: OrderLife;

  constructor(private readonly shop: Shop) {
    this.stack = shop.stack;
    this.life = new OrderLife(shop.stack, goods);
    this.backups = new Backups(shop.stack);
    this.reconciliation = new Reconciliation(shop.stack);
  }

  async run(count: number): Promise<Findings> {
    const startedAtMs = performance.now();
    const placedBefore = this.shop.orders;
    await this.trade(count, participantNames);
    const totals = await this.totals();
    for (const participant of participantNames) {
      await this.restoreParticipant(participant);
      await this.expectTotals(participant, totals);
    }
    await this.trade(count, ['coordinator']);
    const newTotals = await this.totals();
    await this.restoreCoordinator();
    await this.expectTotals('coordinator', newTotals);
    const { life, harms, violations } = this;
    await life.client.close();
    // All orders are counted already.
    const found = await findingsOf(this.shop, life, { orders: 0, startedAtMs, harms });
    const orders = this.shop.orders - placedBefore;
    const audit = { ...found.audit, violations: [...violations, ...found.audit.violations] };
    return { audit, figures: { ...found.figures, orders, underFault: orders } };
  }

  /** Backs up the databases while customers order, then takes so many orders more, and waits until all transactions have ended. */
  private async trade(count: number, services: readonly ServiceName[]): Promise<void> {
    const during = Math.ceil(count / 4);
    const live = (index: number) => this.life.live(this.shop.orders + index);
    const backUp = async () => {
      for (const service of services) await this.backups.make(service);
    };
    await Promise.all([forEachIndex(during, inFlight, live), backUp()]);
    const begun = await this.transactions();
    await forEachIndex(count, inFlight, (index) => live(during + index));
    this.shop.orders += during + count;
    await this.audit(`before the restore of ${services.join(', ')}`);
    this.harms[`after the backup of ${services.join(' ')}, transactions`] = (await this.transactions()) - begun;
  }

  /** The steps of "The database of a participant". */
  private async restoreParticipant(participant: ParticipantName): Promise<void> {
    const before = await this.effects(participant);
    await this.reconciliation.order(participant, 'pause');
    await this.backups.restore(participant);
    await this.stack[participant].start();
    const after = await this.effects(participant);
    const changed = [...[...before].filter((one) => !after.has(one)), ...[...after].filter((one) => !before.has(one))];
    const run = await this.reconciliation.run(participant);
    const found = new Set((await this.reconciliation.openFindings()).map(({ gid, branch }) => `${gid}/${branch}`));
    const [missed, invented] = [changed.filter((one) => !found.has(one)), [...found].filter((one) => !changed.includes(one))];
    if (missed.length > 0)
      this.violations.push(`${participant}: ${missed.length} of ${changed.length} differences were not found, such as ${missed[0]}`);
    if (invented.length > 0) this.violations.push(`${participant}: ${invented.length} differences were invented, such as ${invented[0]}`);
    this.harms[`${participant}, differences`] = changed.length;
    const others = Object.keys(run.findings).filter((kind) => kind !== 'missing');
    for (const kind of run.findings.missing === undefined ? others : ['missing', ...others]) {
      const failed = await this.reconciliation.repair(run, kind);
      if (failed > 0) this.violations.push(`${participant}: ${failed} findings of the class ${kind} could not be repaired`);
    }
    await this.expectNothing(participant);
    await this.reconciliation.order(participant, 'resume');
  }

  /** The steps of "The database of the coordinator". */
  private async restoreCoordinator(): Promise<void> {
    await this.backups.restore('coordinator');
    const lost = await this.backups.prepareCoordinator();
    for (const service of [this.stack.order, this.stack.shipping]) await answerOf(`${service.baseUrl}/assent/outbox/resend`, lost);
    await this.stack.coordinator.start();
    await this.audit('coordinator restored');
    await this.expectNothing();
  }

  private async expectNothing(participant?: ParticipantName): Promise<void> {
    const { findings } = await this.reconciliation.run(participant);
    if (Object.keys(findings).length > 0)
      this.violations.push(`${participant ?? 'coordinator'}: after the repair there are findings: ${JSON.stringify(findings)}`);
  }

  /** Branches that have an effect, as `gid/branch`. */
  private async effects(participant: ParticipantName): Promise<ReadonlySet<string>> {
    const sql = `SELECT gid, branch FROM branch_barrier GROUP BY gid, branch HAVING SUM(op IN ('action', 'deliver') AND outcome = 'succeeded') = COUNT(*)`;
    return new Set((await this.stack.read(participant, sql)).map(({ gid, branch }) => `${String(gid)}/${String(branch)}`));
  }

  private async transactions(): Promise<number> {
    const [row] = await this.stack.read('coordinator', 'SELECT COUNT(*) AS n FROM global_transaction');
    return Number(row?.n);
  }

  private async expectTotals(restored: string, expected: string): Promise<void> {
    await this.audit(`${restored} restored`);
    const totals = await this.totals();
    if (totals !== expected) this.violations.push(`${restored}: totals were ${expected} before and are ${totals} after the repair`);
  }

  private async audit(when: string): Promise<void> {
    const { violations } = await auditOrders(this.stack, { ...this.shop.holdings, orders: this.shop.orders }, convergeWithinMs);
    this.violations.push(...violations.map((violation) => `${when}: ${violation}`));
  }

  private async totals(): Promise<string> {
    const orders = await this.stack.read('order', 'SELECT status, COUNT(*) AS n FROM customer_order GROUP BY status ORDER BY status');
    return JSON.stringify([
      await answerOf(`${this.stack.inventory.baseUrl}/totals`),
      await answerOf(`${this.stack.payment.baseUrl}/totals`),
      orders,
    ]);
  }
}
