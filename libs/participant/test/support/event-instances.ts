/** Instances of services that publish and consume events on a real database, without a framework. A test can kill them at any statement. */

import { resolveOptions } from '@assent/context';
import type { DataSource, EntityManager } from 'typeorm';
import type { CoordinatorLink } from '../../src/core/coordinator/link.js';
import type { Statements, Transactions } from '../../src/core/sql/index.js';
import { type SqlStorage, sqlParts } from '../../src/databases/sql/storage.js';
import { storageOf } from '../../src/databases/typeorm/storage.js';
import {
  type DeclaredConsumer,
  type EventContext,
  type OnMessageOptions,
  type OutcomesOptions,
  outcomesOptions,
} from '../../src/features/consumers/index.js';
import type { ServiceEvent } from '../../src/features/outbox/index.js';
import { outboxMigrations, outcomeMigrations } from '../../src/index.js';
import type { ParticipantSetup } from '../../src/service/options.js';
import { type OutboxOptions, resolveOutboxOptions } from '../../src/service/outbox-options.js';
import { OutboxService } from '../../src/service/outbox-service.js';
import { OutcomesService } from '../../src/service/outcomes-service.js';
import { type Log, lineOf } from '../../src/service/ports.js';
import { resolveParticipantOptions, typeOrmParticipantOptions } from '../../src/service/settings.js';
import { migrations } from './data-sources.js';

export const eventMigrations = [...migrations, ...outboxMigrations, ...outcomeMigrations];

const TABLES = ['outbox_message', 'outbox_used_id', 'outbox_key', 'outcome_inbox', 'outcome_newest', 'dead_letter', 'effect'];

export async function clearEventTables(dataSource: DataSource): Promise<void> {
  for (const table of TABLES) await dataSource.query(`DELETE FROM ${table}`);
  await dataSource.query("DELETE FROM outbox_relay WHERE name <> 'events'");
  await expireLease(dataSource);
}

export async function expireLease(dataSource: DataSource): Promise<void> {
  await dataSource.query("UPDATE outbox_relay SET held_until = 0 WHERE name = 'events'");
}

/** One process's access to a database. Once it is killed, its open transaction rolls back, and it can neither read nor write. */
export class Process {
  /** The number of database steps after which the process is killed. */
  fuse = Number.POSITIVE_INFINITY;
  readonly storage: SqlStorage<EntityManager>;

  constructor(dataSource: DataSource) {
    const storage = storageOf(dataSource);
    const real = storage.transactions;
    const outside: Statements = {
      ...real.dialect.outside,
      query: async <T>(sql: string, values?: unknown[]) => {
        this.step();
        return real.dialect.outside.query<T>(sql, values);
      },
    };
    const inTransaction: Transactions<EntityManager>['inTransaction'] = async (body) => {
      this.step();
      const value = await real.inTransaction((transaction) => body(transaction).finally(() => this.step()));
      this.step();
      return value;
    };
    const dialect: unknown = Object.create(real.dialect, { outside: { value: outside } });
    const overrides = { dialect: { value: dialect }, inTransaction: { value: inTransaction } };
    this.storage = { ...storage, ...sqlParts(Object.create(real, overrides) as Transactions<EntityManager>) };
  }

  get isKilled(): boolean {
    return this.fuse <= 0;
  }

  kill(): void {
    this.fuse = 0;
  }

  private step(): void {
    this.fuse -= 1;
    if (this.isKilled) throw new Error('the process was killed');
  }
}

/** Collects warnings and errors as `level: text`. */
export function logInto(lines: string[]): Log {
  return {
    log: () => undefined,
    warn: (message) => void lines.push(`warn: ${lineOf(message)}`),
    error: (message) => void lines.push(`error: ${lineOf(message)}`),
  };
}

export type Handle = (event: ServiceEvent, context: EventContext<EntityManager>) => unknown;

/** Declares a handler, whose consumer is named after the topic's last word unless `options` names it. */
export function onMessage(topic: string, handle: Handle, options: Partial<OnMessageOptions> = {}): DeclaredConsumer {
  const named = { consumer: topic.split('.').at(-1) ?? topic, ...options };
  return { type: 'Test', method: 'handle', isOnlyDeclaration: true, topic, options: named, handle: handle as DeclaredConsumer['handle'] };
}

/** The name that the start prints for a handler of `onMessage` that lacks one. */
export function derivedName(service: string, topic: string): string {
  return `${service}-${topic.replaceAll('.', '_')}-handle`;
}

export function consumersOn({ storage }: Process, options: Partial<OutcomesOptions>, lines: string[]): OutcomesService {
  const settings = resolveOptions('the test', outcomesOptions, { name: 'shop', nats: null, ...options });
  return new OutcomesService(settings, { owner: 'the test', storage, logger: logInto(lines) });
}

export function outboxOn(
  { storage }: Process,
  options: OutboxOptions,
  participant: Partial<ParticipantSetup>,
  lines: string[],
): OutboxService<EntityManager> {
  const parts = { owner: 'the test', storage, coordinator: {} as CoordinatorLink, logger: logInto(lines) };
  const settings = resolveParticipantOptions('the test', typeOrmParticipantOptions, {
    name: 'order',
    keys: [],
    isolationLevel: 'READ COMMITTED',
    ...participant,
  });
  return new OutboxService(resolveOutboxOptions('the test', options, settings), { ...parts, participant: settings });
}
