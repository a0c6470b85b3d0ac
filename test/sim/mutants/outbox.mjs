/** Mutants of the outbox and the consumers of participants. They have their own simulations, `event-worlds.spec.ts` and `event-life.spec.ts`. */
const outbox = 'libs/participant/src/features/outbox';
const worlds = `${outbox}/event-worlds.spec.ts`;
const outcomes = 'libs/participant/src/features/outcomes';
const lives = `${outcomes}/event-life.spec.ts`;

/** @type {readonly import('./registry.mjs').Mutant[]} */
export const outboxMutants = [
  {
    name: 'marks an event as sent before its acknowledgement',
    file: `${outbox}/event-relay.ts`,
    original: 'const delivery = await this.parts.publish(event);',
    mutated: "void this.parts.publish(event);\n      const delivery: Delivery = { kind: 'sent' };",
    suite: worlds,
  },
  {
    name: 'publishes the next event of a key before the acknowledgement',
    file: `${outbox}/event-relay.ts`,
    original: 'chainsOf(events, ({ key }) => key)',
    mutated: 'chainsOf(events, ({ id }) => id)',
    suite: worlds,
  },
  {
    name: 'publishes events behind a failed one of their key',
    file: `${outbox}/event-relay.ts`,
    original: 'if (event.isBehind) return [...published, ...chain.slice(at).map(waitingBehind)];',
    mutated: '',
    suite: worlds,
  },
  {
    name: 'publishes events after the lease has ended',
    file: `${outbox}/event-relay.ts`,
    original: 'if (!this.hasLease) return published;',
    mutated: '',
    suite: worlds,
  },
  {
    name: 'forgets an event that the broker refuses',
    file: `${outbox}/event-relay.ts`,
    original: 'published.push({ event, delivery });',
    mutated: "published.push({ event, delivery: delivery.kind === 'failed' ? { kind: 'sent' } : delivery });",
    suite: worlds,
  },
  {
    name: 'lets a batch of failing events block all other keys',
    file: `${outbox}/event-relay.ts`,
    original: 'return [...events, ...ahead];',
    mutated: 'return events;',
    suite: worlds,
  },
  {
    name: 'never reports an event that fails with an ordinary error',
    file: `${outbox}/failing-events.ts`,
    original: 'passedAtMs.set(seq, nowMs);',
    mutated: 'passedAtMs.set(seq, null);',
    suite: worlds,
  },
  {
    name: 'publishes the next batch although an event has failed',
    file: `${outbox}/event-relay.ts`,
    original: 'isAllSent ? next : []',
    mutated: 'next',
    suite: worlds,
  },
  {
    name: "does not record a key's last handled event",
    file: `${outcomes}/event-order.ts`,
    original: 'if (isComparable) await',
    mutated: 'if (isComparable && event.seq < 0) await',
    suite: lives,
  },
  {
    name: 'publishes under its new name once formerly is removed',
    file: `${outbox}/publisher-claim.ts`,
    original: 'isOwn || isOrdered ? stored.holder : original',
    mutated: 'original',
    suite: lives,
  },
  {
    name: 'appends messages outside the local transaction',
    file: `${outbox}/outbox.ts`,
    original: 'isNew = (await insertAllOrNone(statements, ',
    mutated: 'isNew = (await insertAllOrNone(this.parts.dialect.outside, ',
    suite: `${outbox}/transactions.db.spec.ts`,
  },
  {
    name: 'draws a new gid for each attempt to begin a transaction',
    file: 'libs/client/src/builders.ts',
    original: 'gid, name, pattern, ...limits,',
    mutated: 'gid: newGid(), name, pattern, ...limits,',
    suite: 'libs/client/src/assent-client.spec.ts',
  },
];
