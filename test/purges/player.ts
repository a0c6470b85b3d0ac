/** Carries out the actions of a history as customers, services and an operator would. */
import { DeadLetterService, Inbox, LocalTransactions, Outbox } from '@assent/participant';
import { DataSource, type EntityManager } from 'typeorm';
import { runCli } from '../../apps/coordinator/src/cli/program.js';
import { MessageRows } from '../../libs/participant/src/features/outbox/message-rows.js';
import { OutcomesService } from '../../libs/participant/src/service/outcomes-service.js';
import { until } from '../support/until.js';
import type { Action, History, Signal, Start } from './history.js';
import type { Deployment, Installation } from './installation.js';
import { countRows, findingsIn, type RowCounts, unsettledIn } from './observations.js';
import { DAY_MS } from './shifted-clock.js';
import { recordEffect } from './warehouse.js';

type ActionOf<Kind> = Extract<Action, { readonly kind: Kind }>;

/** What an action has shown to the one who took it. */
export interface Response {
  readonly answer?: string;
  /** The open findings after a reconciliation, and before its recovery. */
  readonly reported?: readonly string[];
}

/** Longer than any saga of a history. */
const LONGEST_PERIOD_DAYS = 500;
const WAIT = { wait: 'final', timeoutMs: 120_000 } as const;

export class Player {
  /** The rows that the rounds have deleted, by table. */
  readonly deleted: RowCounts = {};
  private readonly beganAtMs = Date.now();
  private deployed!: Deployment;
  /** A repeated start must have the same payload. */
  private readonly firstDueAtMs = new Map<string, number>();
  private readonly events = new Map<string, string>();
  private readonly losing = new Set<string>();

  constructor(
    private readonly system: Installation,
    private readonly history: History,
  ) {}

  /** Returns once the action has had all its consequences. */
  async play(action: Action): Promise<Response> {
    const response = action.kind === 'audit' ? await this.audit() : { answer: JSON.stringify(await this.perform(action)) };
    await this.settle();
    return response;
  }

  /** Returns the answer to the action, if it has one. */
  private async perform(action: Exclude<Action, ActionOf<'audit'>>): Promise<unknown> {
    const { warehouse, outside } = this.system;
    switch (action.kind) {
      case 'deploy':
        this.deployed = action;
        return this.system.deploy(action);
      case 'round':
        return this.round(action.first);
      case 'round in step':
        return this.roundInStep(action.signal);
      case 'order':
        return this.order(action);
      case 'start':
        return this.start(action);
      case 'signal':
        return this.signal(action.signal);
      case 'forget':
        return this.forget(action.gid);
      case 'abort':
        return (await this.system.client.abort(action.gid, 'forgotten', WAIT)).status;
      case 'publish':
        return this.publish(action);
      case 'redeliver':
        return void this.system.broker.push(this.events.get(action.id)!);
      case 'republish':
        return void (await this.system.shop.get(MessageRows).republishEvents(this.beganAtMs + action.sinceDay * DAY_MS));
      case 'replay':
        outside.poisoned.clear();
        return void (await warehouse.get(DeadLetterService).replayAll(undefined));
      case 'lose':
        return this.lose(action);
    }
  }

  private async settle(): Promise<void> {
    const { warehouse, broker } = this.system;
    let unsettled: readonly string[] = [];
    const isSettled = async () => {
      unsettled = await unsettledIn(this.system);
      return unsettled.length === 0;
    };
    await until('only sagas that wait on purpose are left', isSettled, { details: () => unsettled.join('\n') });
    // The relay keeps only the order of each key, and a history must be repeatable.
    const events = broker.splice(0).map((body) => ({ body, ...(JSON.parse(body) as { id: string; seq: number }) }));
    for (const { id, body } of events.sort((one, other) => one.seq - other.seq)) {
      this.events.set(id, body);
      if (this.losing.delete(id)) continue;
      await warehouse.get(Inbox).receive(body);
      await warehouse.get(OutcomesService).held.sweep();
    }
    await warehouse.get(OutcomesService).held.sweep();
  }

  private write<T>(work: (manager: EntityManager, outbox: Outbox) => Promise<T>): Promise<T> {
    const { shop } = this.system;
    return shop.get(LocalTransactions).run((manager) => work(manager, shop.get(Outbox)));
  }

  private async post(path: string, body: object): Promise<Record<string, unknown>> {
    const answer = await this.system.coordinator.post(path, body);
    if (answer.status >= 300) throw new Error(`${path}: ${JSON.stringify(answer.body)}`);
    return answer.body;
  }

  /** Any call tells a service which transactions have ended. A service deletes no record before its first. */
  private async callServices(): Promise<void> {
    const { client, shop } = this.system;
    const refused = { subject: 'browsing', what: 'nothing', isRefused: true };
    await client.saga('browse').step('warehouse.book', refused).run(WAIT);
    await client.globalTransaction('browse', () => shop.get(LocalTransactions).commitWith(async () => true), WAIT);
  }

  private async round(first: ActionOf<'round'>['first']): Promise<void> {
    const { rounds, shop, warehouse } = this.system;
    await this.callServices();
    const before = await countRows(this.system);
    const parts = [() => this.post('/v1/retention/run', { trustClock: true }), () => rounds.runInServices()];
    for (const part of first === 'coordinator' ? parts : parts.reverse()) await part();
    for (const service of this.history.hasOldServices ? [shop, warehouse] : [])
      await service.get(DataSource).query('DELETE FROM branch_barrier WHERE begun_at < 0');
    for (const [table, rows] of Object.entries(await countRows(this.system)))
      this.deleted[table] = (this.deleted[table] ?? 0) + Math.max(0, before[table]! - rows);
  }

  private async roundInStep(signal: Signal): Promise<void> {
    const { reached, over } = this.system.outside.slowDown();
    await this.signal(signal);
    await reached.opened;
    await this.round('coordinator');
    over.open();
  }

  private async order({ key, attempt, end }: ActionOf<'order'>): Promise<string> {
    const { client, shop } = this.system;
    const checkout = async () => {
      await client.try('warehouse.reserve', { subject: key, what: attempt, isRefused: end === 'is refused' });
      await client.try('warehouse.card', { subject: key, what: attempt });
      if (end === 'fails') throw new Error('The address service is down');
      await shop.get(LocalTransactions).commitWith((manager) => recordEffect(manager, { subject: `row of ${key}`, what: 'placed' }));
    };
    return client.globalTransaction('checkout', checkout, { idempotencyKey: key, ...WAIT }).then(
      ({ transaction }) => transaction.status,
      (error: Error & { code?: string; isFinal?: boolean }) =>
        `${error.name} ${error.code ?? error.message}${error.isFinal ? ', final' : ''}`,
    );
  }

  private async start({ start, through }: ActionOf<'start'>): Promise<void> {
    const lock = start.saga === 'rental' ? { lock: { name: start.car, ifHeld: start.ifHeld } } : {};
    const options = { gid: start.name, key: start.name, policy: 'patient', ...lock };
    const saga = this.system.client.saga(start.saga, options).code(`shop.${start.saga}`, this.payloadOf(start));
    if (through === 'outbox') await this.write((manager, outbox) => outbox.begin(manager, saga));
    else await this.system.client.begin(saga.request());
  }

  private payloadOf(start: Start): object {
    if (start.saga !== 'subscription') return { ...start, extensions: 0 };
    // No timer is due at the time of day at which the history acts.
    if (!this.firstDueAtMs.has(start.name)) this.firstDueAtMs.set(start.name, Date.now() - DAY_MS / 2);
    return { ...start, month: 1, dueAtMs: this.firstDueAtMs.get(start.name) };
  }

  private signal({ to, by, name, id, payload }: Signal): Promise<void> {
    const target = by === 'gid' ? to.name : { saga: `shop.${to.saga}`, key: to.name };
    return this.write((manager, outbox) => outbox.signal(manager, target, name, payload, { id }));
  }

  private async forget(gid: string): Promise<void> {
    await this.post('/v1/transactions', {
      gid,
      name: 'forgotten',
      pattern: 'tcc',
      driver: 'initiator',
      deadlineMs: LONGEST_PERIOD_DAYS * DAY_MS,
      branches: [],
    });
    await this.post(`/v1/transactions/${gid}/branches`, {
      id: 'seat',
      contract: 'warehouse.reserve',
      payload: { subject: gid, what: 'seat' },
    });
  }

  private publish({ event: { topic, key, id }, fate }: ActionOf<'publish'>): Promise<boolean> {
    if (fate === 'lost') this.losing.add(id);
    if (fate === 'poisoned') this.system.outside.poisoned.add(id);
    return this.write((manager, outbox) => outbox.publish(manager, topic, {}, { key, id }));
  }

  private async lose({ subject, what }: ActionOf<'lose'>): Promise<void> {
    const dataSource = this.system.warehouse.get(DataSource);
    const select = `SELECT gid, branch FROM effect WHERE subject = '${subject}' AND what = '${what}'`;
    const [{ gid, branch }] = await dataSource.query<[{ gid: string; branch: string }]>(select);
    for (const table of ['effect', 'branch_barrier'])
      await dataSource.query(`DELETE FROM ${table} WHERE gid = '${gid}' AND branch = '${branch}'`);
  }

  private async audit(): Promise<Response> {
    const { coordinator } = this.system;
    const { id } = await this.post('/v1/reconciliations', { to: new Date(Date.now() + 60_000).toISOString() });
    await until(
      'the reconciliation has finished',
      async () => (await coordinator.get(`/v1/reconciliations/${String(id)}`)).body.state === 'finished',
    );
    const reported = await findingsIn(this.system);
    const first = await this.recover();
    if (!first.output.includes('retentionMs')) return { reported, answer: `recover exits with ${first.code}` };
    await this.system.deploy({ ...this.deployed, periodDays: LONGEST_PERIOD_DAYS });
    const second = await this.recover();
    await this.system.deploy(this.deployed);
    return { reported, answer: `under a longer period, recover exits with ${second.code}` };
  }

  private async recover(): Promise<{ readonly code: number; readonly output: string }> {
    const lines: string[] = [];
    const print = (line: string) => void lines.push(line);
    const terminal = { environment: { ASSENT_URL: this.system.coordinator.url }, print, complain: print, isInteractive: false };
    return { code: await runCli(['recover', '--reason', 'an audit'], terminal), output: lines.join('\n') };
  }
}
