/**
 * Reduces a failing seed: first without whole fault classes, then with fewer transactions, then with less time for faults. A smaller world
 * counts if it violates the same invariant, because another bug would explain nothing.
 */
import { type Report, runSeed, type WorldOptions } from './simulator/index.js';

export interface Shrunk {
  readonly options: WorldOptions;
  readonly report: Report;
  readonly runs: number;
}

const MAX_RUNS = 200;

export async function shrink(failing: WorldOptions, report: Report): Promise<Shrunk> {
  const shrinking = new Shrinking(failing, report);
  await shrinking.dropClasses();
  await shrinking.reduce('transactions', 1, 12);
  await shrinking.reduce('troubleMs', 100, 6_000);
  // A small world may need fewer faults.
  await shrinking.dropClasses();
  return shrinking.result;
}

class Shrinking {
  private readonly invariant: string;
  private runs = 0;

  constructor(
    private options: WorldOptions,
    private report: Report,
  ) {
    this.invariant = report.findings[0]!.invariant;
  }

  get result(): Shrunk {
    return { options: this.options, report: this.report, runs: this.runs };
  }

  async dropClasses(): Promise<void> {
    for (const name of [...this.report.injected.keys()]) await this.attempt({ without: [...this.options.without, name] });
  }

  /** The smallest failing value, by binary search. */
  async reduce(what: 'transactions' | 'troubleMs', min: number, max: number): Promise<void> {
    let low = min;
    let high = this.options[what] ?? max;
    while (low < high && this.runs < MAX_RUNS) {
      const middle = Math.floor((low + high) / 2);
      if (await this.attempt({ [what]: middle })) high = middle;
      else low = middle + 1;
    }
  }

  private async attempt(smaller: Partial<WorldOptions>): Promise<boolean> {
    if (this.runs >= MAX_RUNS) return false;
    this.runs += 1;
    const options = { ...this.options, ...smaller };
    const report = await runSeed(options);
    if (!report.findings.some(({ invariant }) => invariant === this.invariant)) return false;
    this.options = options;
    this.report = report;
    return true;
  }
}

/** The command that reproduces this run. */
export function commandFor({ seed, without, transactions, troubleMs }: WorldOptions): string {
  const parts = [`npm run sim -- --seed ${seed}`];
  if (without.length > 0) parts.push(`--without ${without.join(',')}`);
  if (transactions !== null) parts.push(`--transactions ${transactions}`);
  if (troubleMs !== null) parts.push(`--trouble ${troubleMs}`);
  return `${parts.join(' ')} --trace`;
}
