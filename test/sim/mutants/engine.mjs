/** Mutants of the engine: acknowledgements, writer, lease, ownership. */
const engine = 'libs/engine/src';

/** @type {readonly import('./registry.mjs').Mutant[]} */
export const engineMutants = [
  {
    name: 'acknowledges a begin before it is stored',
    file: `${engine}/commands/commands.ts`,
    original: 'return this.beginResult(active, await driver.expectations.expect(active, 0), request',
    mutated: "return this.beginResult(active, { kind: 'durable' }, request",
  },
  {
    name: 'acknowledges a command before it is stored',
    file: `${engine}/commands/commands.ts`,
    original: "      if (outcome !== null && (await outcome).kind !== 'durable') continue;\n",
    mutated: '',
  },
  {
    name: 'accepts a repeated gid with different content',
    file: `${engine}/commands/commands.ts`,
    original: 'if (!(await hasContentOf(row, request, this.ports.policies))) throw gidConflict(request.gid);\n',
    mutated: '',
  },
  {
    name: 'treats a lost flush as committed',
    file: `${engine}/writer/unknown-commit.ts`,
    original: "    case 'not_committed':\n      return commitStatus;",
    mutated: "    case 'not_committed':\n      return { kind: 'committed', nowMs: 0, conflicts: new Set() };",
  },
  {
    name: 'assumes that every row was updated after a lost commit',
    seed: 1632,
    file: `${engine}/writer/unknown-commit.ts`,
    original: 'conflicts: conflictsIn(batch, written) };',
    mutated: 'conflicts: new Set() };',
  },
  {
    name: 'assumes that every row was updated',
    file: `${engine}/writer/writer.ts`,
    original: 'this.committed(batch, result.nowMs, new Set(result.conflicts), result.declared)',
    mutated: 'this.committed(batch, result.nowMs, new Set(), result.declared)',
  },
  {
    name: 'reuses the flush number after an unknown commit',
    file: `${engine}/writer/writer.ts`,
    original: '        this.flushes = verdict.flushes;\n',
    mutated: '',
  },
  {
    name: 'drops the rows of a flush that did not commit',
    file: `${engine}/writer/writer.ts`,
    original: '        this.flushes = verdict.flushes;\n        return this.retry(batch, failure);',
    mutated: '        this.flushes = verdict.flushes;\n        return null;',
  },
  {
    name: 'takes an error for proof that a flush did not commit',
    file: `${engine}/writer/writer.ts`,
    original: 'result.isUnsent === true ? this.retry(batch, result) : this.resolveFailed(batch, result);',
    mutated: 'this.retry(batch, result);',
  },
  {
    name: 'sends calls without a valid lease',
    seed: 125,
    file: `${engine}/time.ts`,
    original: 'return !this.isRevoked && this.clock.monotonicMs() - this.fromMs < this.lengthMs;',
    mutated: 'return true;',
  },
  {
    name: 'starts the lease at the acknowledgement instead of at the flush',
    seed: 169,
    file: `${engine}/node-session.ts`,
    original: 'this.time.calibrate(databaseMs, sentAtMs, receivedAtMs);\n    this.lease.renew(sentAtMs);',
    mutated: 'this.time.calibrate(databaseMs, sentAtMs, receivedAtMs);\n    this.lease.renew(receivedAtMs);',
  },
  {
    name: 'declares a node dead after a quarter of a lease',
    file: `${engine}/ownership/failure-detector.ts`,
    original: 'if (startedAtMs - observation.atMs < this.leaseMs) return;',
    mutated: 'if (startedAtMs - observation.atMs < this.leaseMs / 4) return;',
  },
  {
    name: 'sends a call while its transaction is released',
    seed: 385,
    file: `${engine}/driver/calls.ts`,
    original: '    if (active.flushing !== null && active.flushing.owner !== this.ports.self) return false;\n',
    mutated: '',
  },
  {
    name: 'sends planned calls after a newer decision',
    file: `${engine}/driver/calls.ts`,
    original: '!invokes.some((planned) => isSameCall(planned, invoke))',
    mutated: 'false',
  },
  {
    name: 'writes no event for a change of a loaded image',
    file: `${engine}/driver/images.ts`,
    original: 'if (event !== null) batch.event(',
    mutated: 'if (event !== null && durable?.status !== "aborting") batch.event(',
  },
  {
    name: 'writes events with the previous version',
    file: `${engine}/driver/images.ts`,
    original: 'const version = active.version + 1;',
    mutated: 'const version = Math.max(1, active.version);',
  },
  {
    name: 'abandons its transactions when it drains',
    seed: 50,
    file: `${engine}/driver/images.ts`,
    original: 'if (isLeaving) return { plan, owner: null, dueAtMs: context.nowMs,',
    mutated: 'if (isLeaving) return { plan, owner: null, dueAtMs: null,',
  },
  {
    name: 'stores resting transactions without a due time',
    file: `${engine}/driver/images.ts`,
    original: 'if (plan.wakeAtMs !== null) return plan.wakeAtMs;',
    mutated: 'if (plan.wakeAtMs !== null) return null;',
  },
  {
    name: 'never claims a transaction that its code does not fit',
    seed: 826,
    file: `${engine}/ownership/recovery-scanner.ts`,
    original: ' && this.time.nowMs() - sinceMs < leaseMs',
    mutated: '',
  },
  {
    name: 'does not take over the transactions of dead nodes',
    file: `${engine}/ownership/recovery-scanner.ts`,
    original: 'this.abandoned = nodes;',
    mutated: 'this.abandoned = [];',
  },
  {
    name: 'hands a transaction back while its try is open',
    file: `${engine}/driver/images.ts`,
    original: '  if (mayRest(plan, context.nowMs, context.restAfterMs))',
    mutated:
      "  if (mayRest(plan, context.nowMs, context.restAfterMs) || (tx.definition.driver === 'initiator' && tx.branches.some(({ forward }) => forward.inFlight !== null)))",
  },
  {
    name: 'writes a remembered first row over the change of another node',
    file: `${engine}/driver/first-rows.ts`,
    original: 'return this.ports.placement.isAlone() ? this.rows.get(gid) : undefined;',
    mutated: 'return this.rows.has(gid) ? { ...this.rows.get(gid), version: 2 } : undefined;',
  },
  {
    name: 'forgets a polled order whose try may be sent',
    file: 'libs/engine/src/driver/driver.ts',
    original: 'if (this.calls.areWorthClaim(active, plan))',
    mutated: 'if (false)',
  },
  {
    name: 'claims a polled order during an outage',
    file: 'libs/engine/src/driver/calls.ts',
    original: 'dispatch.acceptsAny(invokes)',
    mutated: 'true',
  },
  {
    name: 'forgets a polled order whose deadline has passed',
    file: 'libs/engine/src/driver/calls.ts',
    original: ' || (wakeAtMs !== null && wakeAtMs <= time.nowMs());',
    mutated: ';',
  },
];
