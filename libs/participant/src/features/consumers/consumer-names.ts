/** Keeps the records of a service's consumers under their names when it is renamed, and notices another service that uses one of them. */
import { type OutcomeHandler, unhandledConsumerOf } from './handler.js';
import type { ConsumerRecords } from './inbox.js';
import type { OutcomesOptions } from './options.js';

export class ConsumerNames {
  /** All names that the service has had, beginning with its current one. */
  private services: readonly string[];
  /** The inherited consumer names, by derived name, or `null` once they and the former service names are stored. */
  private unstored: Map<string, string> | null = new Map();
  private ownership: Promise<void> | null = null;

  constructor(
    private readonly options: Pick<OutcomesOptions, 'name' | 'formerly' | 'nats'>,
    private readonly records: ConsumerRecords,
    private readonly handlers: () => readonly OutcomeHandler[],
  ) {
    this.services = [options.name, ...(options.formerly ?? [])];
  }

  /** The consumer names under which this service has stored the messages that belong to no handler. */
  get unhandled(): string[] {
    return this.services.map(unhandledConsumerOf);
  }

  /** Gives `@OnMessage` handlers the names under which the inbox has their events, so that `receive` recognizes duplicates. */
  async underStoredNames(handlers: readonly OutcomeHandler[]): Promise<OutcomeHandler[]> {
    this.services = await this.records.allNamesOf(this.services);
    const named: OutcomeHandler[] = [];
    for (const handler of handlers) {
      const consumer = await this.storedNameOf(handler);
      const isInherited = [...handlers, ...named].every((other) => other.consumer !== consumer);
      named.push(isInherited ? { ...handler, consumer } : handler);
      // On NATS, the subscription stores the name, because it also knows which events the former consumer had.
      if (isInherited && this.options.nats === null) this.unstored?.set(handler.consumer, consumer);
    }
    return named;
  }

  /** Stores what `formerly` has told this instance, so that the option can be removed. */
  async store(): Promise<void> {
    const { unstored, records, options } = this;
    if (unstored === null) return;
    await records.storeRenamings(options.name, options.formerly ?? []);
    for (const [consumer, name] of unstored) await records.inherit(consumer, name);
    this.unstored = null;
  }

  /** Claims the names that the service has chosen, and describes the first conflict. Derived names include the service, so they are safe. */
  async claim(): Promise<string | null> {
    this.services = await this.records.allNamesOf(this.services);
    const chosen = this.handlers().flatMap(({ consumer, name }) => (name.isDerived ? [] : consumer));
    for (const consumer of chosen.sort()) {
      const other = await this.records.otherOwner(consumer, this.services);
      if (other === null) continue;
      this.ownership = null;
      // A service that is refused must not take further names away from the other.
      return (
        `${consumer}: the service ${other} uses this consumer name in the same database, so an event that both get takes effect in only one of ` +
        'them. Give each service a database of its own, or set another name in the option "consumer". ' +
        `If ${other} was renamed, add that name to the option "formerly".`
      );
    }
    return null;
  }

  /** Throws if another service owns one of the names. If the database cannot tell, the next call asks again. */
  requireOwnership(): Promise<void> {
    this.ownership ??= this.claim().then(
      (conflict) => {
        if (conflict !== null) throw new Error(conflict);
      },
      () => {
        this.ownership = null;
      },
    );
    return this.ownership;
  }

  private async storedNameOf({ consumer, name, topic, order }: OutcomeHandler): Promise<string> {
    if (topic === null) return consumer;
    const inherited = await this.records.inheritedNames();
    // A derived name looks like any other once the method or the service has been renamed.
    if (!name.isDerived) return inherited.get(consumer) ?? consumer;
    // Under a former name, the handler could no longer replay these letters.
    if (!inherited.has(consumer) && (await this.records.hasWaitingLetters(consumer))) return consumer;
    const candidates = [consumer, ...name.formerly];
    for (const one of candidates) {
      if (inherited.has(one) || (await this.records.hasEvents(one))) return inherited.get(one) ?? one;
      // Such a consumer keeps the name under which its start is stored, even if it has no events yet.
      if (name.sharesMethod && (await this.records.hasStarted(one))) return one;
    }
    // A consumer that has handled nothing lately may still hold events, and expects all since its start.
    if (order === 'hold') for (const one of candidates) if (await this.records.hasStarted(one)) return one;
    return consumer;
  }
}
