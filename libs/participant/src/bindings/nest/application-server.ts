/** Observes the application's own HTTP server: whether it is in use, and which requests it has yet to answer. */
import type { Server, ServerResponse } from 'node:http';
import { hasConnectionsToCloseByForce } from '@assent/runtime/nest-internals';
import type { HttpServer } from '@nestjs/common';
import type { FastifyInstance } from 'fastify';
import { targetOf } from '../../transports/http/targets.js';
import { OpenRequests } from './open-requests.js';

/** The longest delay of a shutdown, which is half of the time after which Docker kills a container. */
const ANSWER_WITHIN_MS = 5_000;

export class ApplicationServer {
  /** True once the server has listened, or has received a request in another way, as a serverless function does. */
  isInUse = false;
  private readonly requests = new OpenRequests(ANSWER_WITHIN_MS);
  private readonly server: Server;
  private readonly fastify: FastifyInstance | null;

  constructor(readonly adapter: HttpServer) {
    this.server = adapter.getHttpServer() as Server;
    this.fastify = adapter.getType() === 'fastify' ? (adapter.getInstance() as FastifyInstance) : null;
  }

  /** Must be called before the server listens. */
  watch(): void {
    this.server.once('listening', () => {
      this.isInUse = true;
    });
    // Fastify opens one Node server for each address of "localhost", so only its hooks see all requests.
    if (this.fastify === null) this.server.prependListener('request', (_request, response) => this.received(response));
    else
      this.fastify.addHook('onRequest', (_request, reply, done) => {
        this.received(reply.raw);
        done();
      });
  }

  /** Waits until no request is unanswered. */
  async untilIdle(): Promise<void> {
    if (!this.isClosedByForce) await this.requests.untilNone(isUnanswered);
  }

  /** Waits only for the requests that have already arrived, so that a busy server is not held up. */
  async untilCurrentAnswered(): Promise<void> {
    const current = this.requests.snapshot();
    if (!this.isClosedByForce) await this.requests.untilNone((response) => current.has(response) && isUnanswered(response));
  }

  private received(response: ServerResponse): void {
    this.isInUse = true;
    this.requests.add(response);
  }

  private get isClosedByForce(): boolean {
    return hasConnectionsToCloseByForce(this.adapter) || this.fastify?.initialConfig.forceCloseConnections === true;
  }
}

/** Event streams and the coordinator's own calls do not count, because they wait for no transaction. */
function isUnanswered({ headersSent, req: { method, url = '', headers } }: ServerResponse): boolean {
  const isEventStream = headers.accept === 'text/event-stream';
  return !headersSent && !isEventStream && targetOf(method, url) === null;
}
