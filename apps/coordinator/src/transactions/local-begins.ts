/**
 * Starts transactions for the application in which this coordinator is embedded. The responses are those of `POST /v1/transactions`, but
 * no HTTP request is simulated, which would take a sixth of the coordinator's CPU time.
 */
import type { LocalRequest, LocalResponse } from '@assent/embedded';
import { parseBody, transactionBody, writeBody } from '@assent/transport/api';
import type { INestApplicationContext } from '@nestjs/common';
import { Configuration } from '../configuration/index.js';
import type { Principal } from '../rest/access/index.js';
import { EngineHandle, Log, WallClock } from '../rest/handles.js';
import { beginPacer } from '../rest/http/connections.js';
import { expectedFailureOf, RefusedWaits, retryAfterOf, unforeseen } from '../rest/http/problems.js';
import { MIN_COUNTED_BYTES } from '../rest/http/quota.js';
import { BeginController } from './begin.js';

const ROUTE = { method: 'POST', route: '/v1/transactions' };

export class LocalBegins {
  private readonly inTurn = beginPacer();
  private readonly controller: BeginController;
  private readonly engine: EngineHandle;
  private readonly maxBytes: number;

  constructor(
    private readonly app: INestApplicationContext,
    private readonly principal: Principal,
  ) {
    this.controller = app.get(BeginController);
    this.engine = app.get(EngineHandle);
    this.maxBytes = Math.min(MIN_COUNTED_BYTES - 1, app.get(Configuration).limits.bodyBytes);
  }

  /** Returns `null` for a request that must take its route. That includes large bodies and load shedding, whose limits are there. */
  answer({ method, path, headers, body }: Omit<LocalRequest, 'timeoutMs'>): Promise<LocalResponse> | null {
    if (method !== ROUTE.method || path !== ROUTE.route || body === null || Buffer.byteLength(body) > this.maxBytes) return null;
    if (this.engine.current?.admission?.isOverloaded === true) return null;
    return new Promise((resolve) => this.inTurn(() => resolve(this.begin(body, headers))));
  }

  private async begin(body: string, headers: LocalRequest['headers']): Promise<LocalResponse> {
    try {
      const requester = { principal: this.principal, onDisconnect: () => undefined };
      const { status, view, extra } = await this.controller.start(parseBody(Buffer.from(body)), headers, requester);
      return { status, headers: {}, body: writeBody(transactionBody(view, extra)) };
    } catch (error) {
      const { app } = this;
      const failure = expectedFailureOf(error) ?? unforeseen(error, ROUTE, app.get(Log));
      if (failure.code === 'too_many_waiters') app.get(RefusedWaits).add(null, app.get(WallClock).nowMs());
      return { status: failure.status, headers: { 'retry-after': retryAfterOf(failure) }, body: writeBody(failure.toBody()) };
    }
  }
}
