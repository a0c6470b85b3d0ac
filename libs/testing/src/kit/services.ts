/** Delivers `TestCoordinator`'s calls to the test's applications and fakes, and applies the injected faults to them. */
import type { LocalCall, LocalParticipant, LocalResponse } from '@assent/embedded';
import type { BranchInvoker, Clock } from '@assent/engine';
import { participantOfContract } from '@assent/protocol';
import { LocalBranchInvoker } from '@assent/transport/local';
import { type FakeBranch, type FakeCall, fakeCallOf, jsonResponse, responseOf } from '../fake/fake-branch.js';
import { type FaultKind, type InjectedFault, kindsFor } from './faults.js';
import type { Polls } from './idle-time.js';
import type { VirtualClock } from './virtual-clock.js';

const SAGA_OPS: ReadonlySet<string> = new Set(['next', 'run', 'undo']);

/** The record of one call and its outcome. */
export interface LoggedCall {
  readonly call: FakeCall;
  readonly handler: 'real' | 'fake';
  readonly fault: FaultKind | undefined;
  /** The response that the coordinator received. */
  response?: LocalResponse;
}

interface ServicesParts {
  readonly fakes: ReadonlyMap<string, FakeBranch>;
  readonly clock: VirtualClock;
  readonly polls: Polls;
  /** The minimum real time that a handler is given, in milliseconds, so that a short timeout does not fail a test on a slow machine. */
  readonly minTimeoutMs: number;
  readonly maxResultBytes: number;
  readonly called: (call: FakeCall) => void;
  readonly crash: () => void;
}

export class Services {
  readonly log: LoggedCall[] = [];
  readonly faults: InjectedFault[] = [];
  /** The contracts that saga functions have called but that no application or stub serves. */
  readonly missing = new Set<string>();
  /** How many handlers of applications and stubs have been called and have not returned yet. */
  runningHandlers = 0;
  /** The connected applications, keyed by participant name, including former names. */
  private readonly participants = new Map<string, LocalParticipant>();
  private readonly running = new Set<LocalParticipant>();
  private readonly late: LocalCall[] = [];
  /** The number of application starts minus the number of stops. */
  private starts = 0;

  constructor(private readonly parts: ServicesParts) {}

  /** Registers an application. It replaces any earlier one with the same name, as after a restart. */
  add(participant: LocalParticipant): void {
    for (const name of participant.names) {
      const before = this.participants.get(name);
      if (before !== undefined) this.running.delete(before);
      this.participants.set(name, participant);
    }
    this.running.add(participant);
    this.starts += 1;
  }

  /** Records that an application has stopped. `stop` does not say which one, so all keep receiving calls until the last has stopped. */
  remove(): void {
    this.starts = Math.max(0, this.starts - 1);
    if (this.starts === 0) this.running.clear();
  }

  named(name: string): LocalParticipant | undefined {
    return this.participants.get(name);
  }

  /** Returns an error message if no application or stub serves the contract, and otherwise `null`. */
  problemOf(contract: string): string | null {
    const operationOf = (name: string) => name.slice(name.indexOf('.'));
    const own = this.named(participantOfContract(contract))?.contracts ?? [];
    if (this.parts.fakes.has(contract) || own.some((name) => operationOf(name) === operationOf(contract))) return null;
    const known = new Set([...[...this.participants.values()].flatMap(({ contracts }) => contracts), ...this.parts.fakes.keys()]);
    return `No application of the test serves "${contract}", and TestCoordinator has no function for it. Known contracts: ${[...known].join(', ') || 'none'}.`;
  }

  invokerOn(clock: Clock): BranchInvoker {
    const link = (call: LocalCall, answered: (response: LocalResponse) => void) => {
      this.send(call, answered);
      return () => undefined;
    };
    const invoker = new LocalBranchInvoker({ name: 'test', link, clock, limits: { maxBodyBytes: this.parts.maxResultBytes } });
    return {
      invoke: async (call, maySend) => this.parts.polls.spacedOut(call, await invoker.invoke(call, maySend)),
      participantOf: (endpoint) => invoker.participantOf(endpoint),
      problemOf: (endpoint) => {
        if (!('contract' in endpoint)) return 'TestCoordinator calls only contracts, and no URLs.';
        const problem = this.problemOf(endpoint.contract);
        if (problem !== null) this.missing.add(endpoint.contract);
        return problem;
      },
      close: (timeoutMs) => invoker.close(timeoutMs),
    };
  }

  /** Flushes the applications' outboxes, and resolves with the errors of any messages that could not be sent. */
  async flushOutboxes(): Promise<readonly string[]> {
    const problems: string[] = [];
    for (const participant of this.running) problems.push(...((await participant.flushOutbox?.()) ?? []));
    return problems;
  }

  /** Starts delivering the oldest call that a `late` fault has delayed. Returns false if there is none. */
  deliverLate(): boolean {
    const call = this.late.shift();
    if (call !== undefined) this.parts.clock.hold(nameOf(call), this.deliver(call), () => undefined);
    return call !== undefined;
  }

  reset(): void {
    for (const list of [this.log, this.faults, this.late]) list.length = 0;
    this.missing.clear();
  }

  /** Delivers a call, and passes its response to `answered`. If a fault suppresses the response, the invoker's timeout ends the call. */
  private send(local: LocalCall, answered: (response: LocalResponse) => void): void {
    const { clock, fakes, called, crash } = this.parts;
    const call = fakeCallOf(local);
    const fault = this.faults.filter((injected) => injected.isDueAt(call, clock.nowMs))[0]?.hit(clock.nowMs);
    const logged: LoggedCall = { call, fault, handler: fakes.has(call.contract) ? 'fake' : 'real' };
    this.log.push(logged);
    called(call);
    const respond = (response: LocalResponse) => {
      logged.response = response;
      answered(response);
    };
    const hold = (work: Promise<LocalResponse>, then: typeof respond) => clock.hold(nameOf(local), work, then);
    if (fault === undefined) hold(this.deliver(local), respond);
    else if (fault === 'response_lost') hold(this.deliver(local), () => undefined);
    else if (fault === 'rolled_back') hold(this.rollBack(local, logged), respond);
    else if (fault === 'duplicate')
      hold(
        Promise.all([this.deliver(local), this.deliver(local)]).then(([first]) => first),
        respond,
      );
    else if (fault === 'crash') hold(this.deliver(local), crash);
    else if (fault === 'late') this.late.push(local);
  }

  private async rollBack(local: LocalCall, { call, handler }: LoggedCall): Promise<LocalResponse> {
    if (kindsFor(call.op, handler).includes('rolled_back')) await this.deliver({ ...local, op: `dry-run-${local.op}` });
    return jsonResponse(500, { message: 'the test has rolled the call back' });
  }

  private async deliver(call: LocalCall): Promise<LocalResponse> {
    const fake = this.parts.fakes.get(call.contract);
    if (fake !== undefined) return this.counted(() => responseOf(fake, fakeCallOf(call)));
    const participant = this.named(participantOfContract(call.contract));
    if (participant === undefined || !this.running.has(participant)) return jsonResponse(503, { message: 'the application is closed' });
    try {
      const timeoutMs = Math.max(call.timeoutMs, this.parts.minTimeoutMs);
      // The saga library checks the date of a sleep against this time.
      const text = SAGA_OPS.has(call.op) ? call.text.replace('{', `{"nowMs":${this.parts.clock.nowMs},`) : call.text;
      const response = await this.counted(() => participant.answer({ ...call, text, timeoutMs }));
      // Flush now: the outbox relay runs in real time, so virtual time could otherwise race ahead of a message that the handler added.
      if (call.op !== 'next') await participant.flushOutbox?.();
      return response;
    } catch (error) {
      return jsonResponse(500, { message: String(error) });
    }
  }

  private async counted(handler: () => Promise<LocalResponse>): Promise<LocalResponse> {
    this.runningHandlers += 1;
    try {
      return await handler();
    } finally {
      this.runningHandlers -= 1;
    }
  }
}

function nameOf({ contract, op, branch }: LocalCall): string {
  return op === 'run' || op === 'undo' ? `The inline step "${branch}" of ${contract}` : `The handler of "${contract} ${op}"`;
}
