/** Runs one seed: faults, healing, convergence, and the final checks. */
import { commitBranch, isFinal } from '@assent/protocol';
import type { SimNode } from './coordinator/index.js';
import { mixedEffects } from './invariants.js';
import type { DeclaringPlan } from './participant/checkout.js';
import { planRestore } from './restores.js';
import type { WorldOptions } from './size.js';
import { stirUp } from './troubles.js';
import { type Finding, faultOfBatch } from './truth/index.js';
import { World } from './world.js';

export interface Report {
  readonly seed: number;
  readonly findings: readonly Finding[];
  /** By fault class, how often it struck. */
  readonly injected: ReadonlyMap<string, number>;
  readonly marks: ReadonlyMap<string, number>;
  /** Equal digests mean the same events in the same order. */
  readonly digest: string;
  readonly lines: readonly string[];
  readonly events: number;
  readonly virtualMs: number;
  readonly committed: number;
  readonly aborted: number;
  readonly parked: number;
  readonly effects: number;
}

/**
 * The time from healing until all transactions are final that need no operator: the longest retry interval, deadline, takeover, and a clock
 * that was set back.
 */
const CONVERGENCE_MS = 60_000;
const LOOK_EVERY_MS = 250;
/** After convergence: longer than any delayed call or packet, a lease, and background work that is never undone. */
const AFTERMATH_MS = 14_000;

export async function runSeed(options: WorldOptions): Promise<Report> {
  const world = new World(options);
  try {
    world.start();
    stirUp(world);
    const losing = world.size.losesCommits ? loseCommits(world) : [];
    // Repairs follow the times of the transactions, so the clock must not have jumped.
    const isOrdered = !world.faults.classes.includes('clock-jump');
    const restores = world.size.restores === 'nothing' || !isOrdered ? [] : planRestore(world);
    await world.timeline.run(world.size.troubleMs);
    world.heal();
    await untilSettled(world);
    await world.timeline.run(AFTERMATH_MS);
    await judge(world);
    for (const lost of losing) lost();
    for (const restore of restores) await restoreAndJudge(world, restore);
  } catch (error) {
    world.findings.add('B', '', `the run failed: ${error instanceof Error ? (error.stack ?? error.message) : String(error)}`);
  } finally {
    world.database.close();
  }
  return report(world, options.seed);
}

async function restoreAndJudge(world: World, restore: () => Promise<void>): Promise<void> {
  // Reconciliation compares only finished transactions, and a second start would not park like the first.
  if (world.shop === null && world.durable.unfinished > 0) return;
  const before = quantitiesIn(world);
  world.durable.distrust();
  await carryOut(world, restore());
  if (world.durable.unfinished > 0) await carryOut(world, world.resumePaused());
  world.shop?.judge();
  if (world.shop === null) judgeRestoredTries(world, before);
}

/** Lets time pass until this part of a repair is done and the transactions have settled. */
async function carryOut(world: World, repair: Promise<void>): Promise<void> {
  let isDone = false;
  const done = repair.finally(() => {
    isDone = true;
  });
  await world.timeline.run(CONVERGENCE_MS, () => isDone);
  if (!isDone) throw new Error('the repair of a restored database does not end');
  await done;
  await untilSettled(world);
}

/** A saga that had aborted before its first call may commit at its second start, so only a repair must restore the same quantities. */
function judgeRestoredTries(world: World, before: string): void {
  const { durable, findings, marks, size, stock, tries } = world;
  marks.reach(`tries after a restore of the ${size.restores}`);
  tries.judge();
  for (const gid of unfinished(durable)) findings.add('V', gid, 'it does not end after the restore');
  for (const { pool, cells } of world.pools()) stock.judgeEnd(cells, pool);
  const after = quantitiesIn(world);
  if (size.restores === 'participant' && after !== before) findings.add('R', '', `the repair has left ${after} instead of ${before}`);
}

function quantitiesIn(world: World): string {
  return [...world.pools()].map(({ pool, cells }) => `${cells.get(`${pool} free`)} of ${pool}`).join(', ');
}

async function untilSettled(world: World): Promise<void> {
  const untilMs = world.timeline.nowMs + CONVERGENCE_MS;
  while (!isSettled(world) && world.timeline.nowMs < untilMs) await world.timeline.run(LOOK_EVERY_MS);
}

function isSettled({ durable, areInitiatorsDone }: World): boolean {
  if (!areInitiatorsDone) return false;
  return durable.unfinished === 0 || unfinished(durable).every((gid) => durable.hasParkedRelative(gid));
}

function unfinished(durable: World['durable']): readonly string[] {
  return durable.gids.filter((gid) => !isFinal(durable.row(gid)!.status));
}

async function judge(world: World): Promise<void> {
  const { durable, findings, effects, promises, stock, database, byHand } = world;
  if (durable.hasLostCommits) return;
  const left = unfinished(durable);
  for (const gid of left.filter((one) => !durable.hasParkedRelative(one)).slice(0, 3)) {
    const { status, owner, dueAtMs, progress } = durable.row(gid)!;
    findings.add(
      'V',
      gid,
      `it is ${status} ${CONVERGENCE_MS} ms after all faults were repaired; owner ${owner}, due ${dueAtMs}, ${progress}`,
    );
  }
  for (const gid of durable.gids) {
    // A saga with a parked step may go on polling a child that is parked too.
    const isParked = durable.isParked(gid) || (durable.hasParkedRelative(gid) && durable.hasParkedBranch(gid));
    if (isParked !== durable.isListedAsParked(gid))
      findings.add('L', gid, isParked ? 'it is parked, but not listed as parked' : 'it is listed as parked, but is not');
  }
  if (world.options.traffic === 'local commits') judgeLocalCommits(world);
  promises.judge();
  world.tries.judge();
  for (const gid of durable.gids) {
    const tx = durable.state(gid)!;
    if (tx.definition.code !== undefined && tx.status === 'committed' && tx.next?.state.kind !== 'succeeded')
      findings.add('A', gid, 'it is committed, but its function has not returned');
    for (const { invariant, branch, detail } of mixedEffects(tx, effects.observe(gid, tx.definition.branches))) {
      if (branch === null || !byHand.isForced(gid, branch)) findings.add(invariant, gid, `${branch}: ${detail}`);
    }
  }
  judgeMessages(world);
  if (world.options.traffic === 'batches') judgeBatches(world);
  if (world.options.traffic === 'default policy') judgeLimits(world);
  world.shop?.judge();
  byHand.judge(effects);
  const untidy = byHand.untidyPools();
  if (left.length === 0) for (const { pool, cells } of world.pools()) if (!untidy.has(pool)) stock.judgeEnd(cells, pool);
  for (const gid of world.preparedXa()) {
    const isOver = durable.row(gid) === undefined || isFinal(durable.row(gid)!.status);
    if (isOver) findings.add('X', gid, 'a branch is still prepared, although its transaction has ended');
  }
  for (const row of await database.store.readMany(durable.gids)) {
    const known = durable.row(row.gid)!;
    if (row.version !== known.version || row.status !== known.status || row.owner !== known.owner) {
      findings.add('O', row.gid, `version ${known.version} was written last, but version ${row.version} (${row.status}) is there`);
    }
  }
}

/** B: a saga whose function has requested anything has the limits that this function declares. */
function judgeLimits({ durable, findings, marks }: World): void {
  for (const gid of durable.gids) {
    const { code, branches, policy, deadlineMs } = durable.state(gid)!.definition;
    const { limits } = JSON.parse(code?.payload ?? '{}') as DeclaringPlan;
    if (limits === undefined || branches.length + code!.notes.length === 0) continue;
    if (policy.name === limits.policy && deadlineMs === limits.deadlineMs) marks.reach('limits adopted');
    else findings.add('B', gid, `it has the policy ${policy.name} and the deadline ${deadlineMs}, but declares ${JSON.stringify(limits)}`);
  }
}

/** M: a two-phase message is committed if and only if the local transaction of its initiator is. */
function judgeMessages({ durable, findings, services }: World): void {
  for (const gid of durable.gids) {
    const { status, definition } = durable.state(gid)!;
    if (definition.checkBack === undefined || !isFinal(status)) continue;
    const isSent = [...services.values()].some(({ database }) => database.hasSent(gid));
    if (isSent !== (status === 'committed'))
      findings.add('M', gid, `it is ${status}, and its initiator has ${isSent ? '' : 'not '}sent it`);
  }
}

/** A: the initiator's rows have committed if and only if its branches are confirmed. */
function judgeLocalCommits({ durable, effects, findings, marks }: World): void {
  for (const gid of durable.gids) {
    const { status, branches, graph } = durable.state(gid)!;
    const hasRows = effects.observe(gid, [{ id: commitBranch }])[0]!.forward > 0;
    for (const { branch, forward, commit, isRolledBack } of effects.observe(gid, branches)) {
      const isLeftOut = forward === 0 || isRolledBack || (commit === 0 && isFinal(status));
      if (hasRows && isLeftOut) findings.add('A', gid, `its rows have committed, but ${branch} is not confirmed`);
      if (!hasRows && commit > 0) findings.add('A', gid, `its rows have not committed, but ${branch} is confirmed`);
    }
    const pivot = branches[graph.pivot]?.forward.state;
    if (pivot?.kind === 'rejected') marks.reach('local commit missing');
    if (pivot?.kind === 'succeeded') marks.reach(pivot.by === 'initiator' ? 'local commit submitted' : 'local commit found');
  }
}

function judgeBatches({ durable, findings, faults }: World): void {
  const clocks = faults.classes.includes('clock-jump') ? 'disturbed' : 'steady';
  for (const gid of durable.gids) {
    const fault = faultOfBatch(durable.state(gid)!, clocks);
    if (fault !== null) findings.add('J', gid, fault);
  }
}

/** Restores an old state of the database. Every node that lost commits must notice it at its next fence, stop, and raise an alarm. */
function loseCommits(world: World): Array<() => void> {
  const { timeline, database, size, nodes, findings } = world;
  const judgements: Array<() => void> = [];
  timeline.after(size.troubleMs * 0.4, () => {
    const restore = database.snapshot();
    timeline.after(size.troubleMs * 0.3, () => {
      const lost = new Set(restore());
      for (const node of nodes) {
        const running = node.current;
        if (running !== null && lost.has(running.engine.state().incarnation ?? '')) judgements.push(() => judgeLoss(node, running));
      }
    });
  });
  const judgeLoss = (node: SimNode, { process, monitor }: NonNullable<SimNode['current']>) => {
    if (process.isGone || monitor.hasAlarmedLostCommits) return;
    findings.add('O', '', `the database lost commits of ${node.name} without noticing`);
  };
  return judgements;
}

function report(world: World, seed: number): Report {
  const { findings, faults, marks, journal, timeline, durable, effects } = world;
  const rows = durable.gids.map((gid) => durable.row(gid)!);
  const count = (status: string) => rows.filter((row) => row.status === status).length;
  const parked = unfinished(durable).length;
  if (parked > 0) marks.reach('parked');
  return {
    seed,
    findings: findings.list,
    injected: faults.injected,
    marks: marks.counts,
    digest: journal.digest,
    lines: journal.lines,
    events: timeline.events,
    virtualMs: timeline.nowMs,
    committed: count('committed'),
    aborted: count('aborted'),
    parked,
    effects: effects.count,
  };
}
