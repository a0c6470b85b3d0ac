/** Runs a command that has no HTTP request of its own through the code of its route, and returns the response that the route would send. */
import type { LocalResponse } from '@assent/embedded';
import type { SharedCommand } from '@assent/protocol';
import { parseBody, writeBody } from '@assent/transport/api';
import { Injectable, type OnModuleInit } from '@nestjs/common';
import { ModuleRef } from '@nestjs/core';
import type { CommandAnswer } from '../rest/api/responses.js';
import { EngineHandle, Log, WallClock } from '../rest/handles.js';
import { beginPacer } from '../rest/http/connections.js';
import { expectedFailureOf, RefusedWaits, retryAfterOf, unforeseen } from '../rest/http/problems.js';
import { BeginController } from './begin.js';
import { DriveController } from './drive.js';
import { overloadResponseTo } from './overload.js';
import type { Requester } from './waiting.js';

/** What the commands of one sender have in common. */
export type Origin = Omit<Requester, 'headers' | 'refusal'>;

/** The log and the audit log name a command by its own route. */
const routes = { begin: '/v1/transactions', register: '/v1/transactions/:gid/branches', submit: '/v1/transactions/:gid/submit' };

@Injectable()
export class DirectCommands implements OnModuleInit {
  private readonly inTurn = beginPacer();
  private begins!: BeginController;
  private drive!: DriveController;

  constructor(
    private readonly moduleRef: ModuleRef,
    private readonly engine: EngineHandle,
    private readonly refusedWaits: RefusedWaits,
    private readonly clock: WallClock,
    private readonly log: Log,
  ) {}

  /** Nest does not inject controllers. */
  onModuleInit(): void {
    this.begins = this.moduleRef.get(BeginController);
    this.drive = this.moduleRef.get(DriveController);
  }

  /** The returned promise never rejects. */
  answer(command: SharedCommand, origin: Origin): Promise<LocalResponse> {
    if (command.name !== 'begin') return this.respond(command, origin);
    return new Promise((resolve) => this.inTurn(() => resolve(this.respond(command, origin))));
  }

  private async respond(command: SharedCommand, origin: Origin): Promise<LocalResponse> {
    const { name, gid } = command;
    const engine = this.engine.current;
    if (name === 'begin' && engine?.admission?.isOverloaded === true) {
      const refusal = await overloadResponseTo(() => command.body, engine).catch(() => null);
      if (refusal !== null) return { status: 429, headers: refusal.headers, body: refusal.text };
    }
    try {
      const { status, body } = await this.run(command, origin);
      return { status, headers: {}, body: writeBody(body) };
    } catch (error) {
      const failure = expectedFailureOf(error) ?? unforeseen(error, { gid, method: 'POST', route: routes[name] }, this.log);
      if (failure.code === 'too_many_waiters') this.refusedWaits.add(null, this.clock.nowMs());
      return { status: failure.status, headers: { 'retry-after': retryAfterOf(failure) }, body: writeBody(failure.toBody()) };
    }
  }

  private run({ name, gid = '', headers = {}, body }: SharedCommand, origin: Origin): Promise<CommandAnswer> {
    const { principal, onDisconnect, maxWaitMs } = origin;
    const refusal = (code: string) => ({ principal, method: 'POST', route: routes[name], code, gid });
    const requester = { principal, headers, refusal, onDisconnect, maxWaitMs };
    const raw = parseBody(Buffer.from(body));
    if (name === 'begin') return this.begins.start(raw, requester);
    return name === 'register' ? this.drive.addBranch(gid, raw, requester) : this.drive.commit(gid, raw, requester);
  }
}
