/**
 * Starts transactions for the application in which this coordinator is embedded. The responses are those of `POST /v1/transactions`, but
 * no HTTP request is simulated, which would take a sixth of the coordinator's CPU time.
 */
import type { LocalRequest, LocalResponse } from '@assent/embedded';
import type { INestApplicationContext } from '@nestjs/common';
import { Configuration } from '../configuration/index.js';
import type { Principal } from '../rest/access/index.js';
import { EngineHandle } from '../rest/handles.js';
import { isUncounted } from '../rest/http/quota.js';
import { DirectCommands, type Origin } from './direct-commands.js';

export class LocalBegins {
  private readonly commands: DirectCommands;
  private readonly engine: EngineHandle;
  private readonly maxBytes: number;
  private readonly origin: Origin;

  constructor(app: INestApplicationContext, principal: Principal) {
    this.commands = app.get(DirectCommands);
    this.engine = app.get(EngineHandle);
    this.maxBytes = app.get(Configuration).limits.bodyBytes;
    this.origin = { principal, onDisconnect: () => undefined };
  }

  /** Returns `null` for a request that must take its route. That includes large bodies and load shedding, whose limits are there. */
  answer({ method, path, headers, body }: Omit<LocalRequest, 'timeoutMs'>): Promise<LocalResponse> | null {
    if (method !== 'POST' || path !== '/v1/transactions' || body === null) return null;
    const bytes = Buffer.from(body);
    if (bytes.length > this.maxBytes || !isUncounted(bytes)) return null;
    if (this.engine.current?.admission?.isOverloaded === true) return null;
    return this.commands.answer({ name: 'begin', headers, body }, this.origin);
  }
}
