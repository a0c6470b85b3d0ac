/**
 * When the breakers of participants were open. Calls that wait for the participant may then leave early, and unanswered ones do not count
 * as attempts. During an outage a node sends one probe per interval, and one additional call for each contract and priority.
 */
import type { Findings } from './findings.js';

interface Outage {
  readonly sinceMs: number;
  calls: number;
  readonly contracts: Set<string>;
}

export class Outages {
  /** By `participant node`, the present outage. */
  private readonly lasting = new Map<string, Outage>();
  /** By participant, when its last outage ended at any node. */
  private readonly endedMs = new Map<string, number>();

  constructor(
    private readonly findings: Findings,
    readonly nowMs: () => number,
    /** `null`: clocks are disturbed in this run, so that probes cannot be counted. */
    private readonly probeEveryMs: number | null,
  ) {}

  began(participant: string, node: string): void {
    this.lasting.set(`${participant} ${node}`, { sinceMs: this.nowMs(), calls: 0, contracts: new Set() });
  }

  ended(participant: string, node: string): void {
    if (this.lasting.delete(`${participant} ${node}`)) this.endedMs.set(participant, this.nowMs());
  }

  /** A process or its incarnation has ended, and its breakers with it. */
  forgotten(node: string): void {
    for (const key of [...this.lasting.keys()]) {
      const [participant = '', by] = key.split(' ');
      if (by === node) this.ended(participant, node);
    }
  }

  /** True if a node had an open breaker for this participant at some time since then. */
  hadOneSince(participant: string, sinceMs: number): boolean {
    if ((this.endedMs.get(participant) ?? Number.NEGATIVE_INFINITY) >= sinceMs) return true;
    return [...this.lasting.keys()].some((key) => key.startsWith(`${participant} `));
  }

  leaves(gid: string, participant: string, contract: string, node: string): void {
    const outage = this.lasting.get(`${participant} ${node}`);
    if (outage === undefined || this.probeEveryMs === null) return;
    outage.calls += 1;
    outage.contracts.add(contract);
    const max = (this.nowMs() - outage.sinceMs) / this.probeEveryMs + 1 + outage.contracts.size;
    if (outage.calls > max)
      this.findings.add('B', gid, `${node} has sent ${participant} ${outage.calls} calls since it was known to be unreachable`);
  }
}
