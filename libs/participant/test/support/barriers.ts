/** Calls barriers directly, without a service around them. Several on one database act like several processes. */
import type { DataSource, EntityManager } from 'typeorm';
import type { HeldRow } from '../../src/core/barrier/index.js';
import { SqlBarrierStore } from '../../src/core/sql/index.js';
import type { BarrierAnswer, BarrierCall, BranchWork } from '../../src/index.js';
import { Barrier, LocalTransactions } from '../../src/index.js';
import { recordEffect } from './test-service.js';

export const DAY_MS = 86_400_000;
/** The present time of these barriers, fixed so that tests know exactly what is older than the retention. */
export const NOW_MS = 1_800_000_000_000;

/** A barrier that acts as a separate process: it does not know calls in progress in the others. */
export function newBarrier(dataSource: DataSource, nowMs = NOW_MS): Barrier {
  return new Barrier(new SqlBarrierStore(LocalTransactions.of(dataSource)), { retentionMs: 30 * DAY_MS, now: () => nowMs });
}

export function aCall(op: string, gid: string, more: Partial<BarrierCall> = {}): BarrierCall {
  return { gid, branch: 'b', op, begunAtMs: NOW_MS - 1_000, endedBeforeMs: null, ...more };
}

/** Work that records its effect. */
export function effectOf(
  call: BarrierCall,
  then: (manager: EntityManager) => Promise<unknown> = async () => undefined,
): BranchWork<EntityManager> {
  return async (manager) => {
    await recordEffect(manager, call.gid, call.branch, call.op);
    await then(manager);
    return { kind: 'done', result: null };
  };
}

/** Answers a call with work that records its effect. */
export function answer(barrier: Barrier, call: BarrierCall): Promise<BarrierAnswer> {
  return barrier.answer(call, effectOf(call));
}

export async function effectsOf(dataSource: DataSource, gid: string): Promise<string[]> {
  const rows = await dataSource.query<{ op: string }[]>('SELECT op FROM effect WHERE gid = ?', [gid]);
  return rows.map((row) => row.op);
}

export function heldRows(dataSource: DataSource, gid: string): Promise<(HeldRow & { phase: number })[]> {
  return dataSource.query('SELECT phase, op, outcome, result FROM branch_barrier WHERE gid = ? ORDER BY branch, phase', [gid]);
}
