/** Checks the payloads of calls (D, I): they are the durable ones, and a branch never acts on two different payloads. */
import type { BranchCall } from '@assent/engine';
import { participantOf } from './call-ledger.js';
import type { Durable } from './durable.js';
import type { Findings } from './findings.js';

export class Payloads {
  /** By branch, the payload of its first effect. */
  private readonly acted = new Map<string, string>();

  constructor(
    private readonly durable: Durable,
    private readonly findings: Findings,
  ) {}

  leaves({ gid, branch, op, payload }: BranchCall): void {
    if (this.differs(gid, branch, payload)) this.findings.add('D', gid, `${op} of ${branch} left with a payload that is not durable`);
  }

  /** An invitation contains the whole history of a saga, which only the service of its function may see. */
  invites({ gid, branch, endpoint, invitation }: BranchCall): void {
    if (invitation !== undefined && participantOf(invitation.endpoint) !== participantOf(endpoint))
      this.findings.add('D', gid, `${branch} left with the history of another service's saga`);
  }

  /** A local transaction has committed the effect of this payload. */
  took(gid: string, branch: string, payload: string): void {
    if (this.durable.hasLostCommits) return;
    const place = `${gid}/${branch}`;
    const first = this.acted.get(place) ?? payload;
    this.acted.set(place, first);
    if (first !== payload) this.findings.add('I', gid, `${branch} acted on one payload, and then on another`);
    if (this.differs(gid, branch, payload)) this.findings.add('D', gid, `${branch} acted on a payload that is not durable`);
  }

  private differs(gid: string, id: string, payload: string): boolean {
    if (this.durable.hasLostCommits) return false;
    const branch = this.durable.state(gid)?.definition.branches.find((known) => known.id === id);
    return branch !== undefined && branch.payload !== payload;
  }
}
