/** Violations of the invariants (docs/internals/design.md#guarantees). */
import type { Journal } from '../kernel/index.js';

export type Letter = 'A' | 'I' | 'E' | 'L' | 'C' | 'V' | 'O' | 'D' | 'S' | 'M' | 'J' | 'X' | 'B' | 'R' | 'K' | 'T';

export interface Finding {
  readonly invariant: Letter;
  /** Empty if it concerns no single transaction. */
  readonly gid: string;
  readonly detail: string;
  readonly atMs: number;
}

/** Further findings of one run are not useful. */
const MAX_FINDINGS = 20;

export class Findings {
  readonly list: Finding[] = [];

  constructor(
    private readonly nowMs: () => number,
    private readonly journal: Journal,
  ) {}

  add(invariant: Letter, gid: string, detail: string): void {
    this.journal.note('VIOLATION', `${invariant} ${gid} ${detail}`);
    if (this.list.length < MAX_FINDINGS) this.list.push({ invariant, gid, detail, atMs: this.nowMs() });
  }
}
