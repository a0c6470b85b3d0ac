/**
 * Checks pauses of participants: a node that has acknowledged a pause sends nothing to the participant until a command resumes it.
 * Processes that were replaced before are excluded. A command without an answer may take effect at any time, so after it nothing is
 * certain. Answers may overtake each other; the version tells which command is newer.
 */
import type { Findings } from './findings.js';

/** A process of a node, numbered in the order of their starts. */
interface Sender {
  readonly node: string;
  readonly boot: number;
}

export class Pauses {
  /** By participant and node, the first process that has acknowledged the pause. */
  private readonly pausedSince = new Map<string, Map<string, number>>();
  /** By participant, the number of unanswered commands to resume it. */
  private readonly resuming = new Map<string, number>();
  /** By participant, the version of the latest answered command to resume it. */
  private readonly resumedAt = new Map<string, number>();

  constructor(private readonly findings: Findings) {}

  /** A command to resume is in flight. */
  resumes(participant: string): void {
    this.pausedSince.delete(participant);
    this.resuming.set(participant, (this.resuming.get(participant) ?? 0) + 1);
  }

  /** A command to resume was answered, so that it has no later effect. */
  resumed(participant: string, version: number): void {
    this.resuming.set(participant, (this.resuming.get(participant) ?? 0) - 1);
    this.resumedAt.set(participant, Math.max(version, this.resumedAt.get(participant) ?? 0));
  }

  /** A process has acknowledged the command to pause with this version. */
  paused(participant: string, { node, boot }: Sender, version: number): void {
    if ((this.resuming.get(participant) ?? 0) > 0 || version < (this.resumedAt.get(participant) ?? 0)) return;
    const nodes = this.pausedSince.get(participant) ?? new Map<string, number>();
    this.pausedSince.set(participant, nodes.set(node, Math.min(boot, nodes.get(node) ?? boot)));
  }

  /** A process sends a call. */
  sends(gid: string, participant: string, { node, boot }: Sender): void {
    if (boot >= (this.pausedSince.get(participant)?.get(node) ?? Number.POSITIVE_INFINITY)) {
      this.findings.add('B', gid, `${node} calls ${participant}, although it reported it as paused`);
    }
  }
}
