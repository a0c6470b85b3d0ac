/**
 * The HTTP server for dtm clients. It has its own port, because these clients send any content type, expect different responses from the
 * main API, and use any host name. Limits, access control and the auditing of rejected requests are the same as for the main API.
 */
import { decodeText } from '@assent/context';
import { closeIdleConnectionsOnShutdown } from '@assent/runtime/shutdown';
import { syntaxErrorIn } from '@assent/transport/api';
import type { INestApplicationContext } from '@nestjs/common';
import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify';
import type { Configuration } from '../configuration/index.js';
import { AccessControl, ApiKeys, accessRulesOf, type GuardParts, guardRoutes, registeredPath } from '../rest/access/index.js';
import { Credentials } from '../rest/credentials.js';
import { limitedWarnings } from '../rest/egress-log.js';
import { ApiError } from '../rest/errors.js';
import { Log } from '../rest/handles.js';
import { closeUnreadConnections, LargeBodies, queueRequestsPerConnection } from '../rest/http/connections.js';
import { failureOf, setKnownRoutes } from '../rest/http/problems.js';
import { limitHeldBytes, Quota, sharePerPrincipal } from '../rest/http/quota.js';
import { createHttpAdapter, LARGE_BODY_BYTES, rejectOtherHosts } from '../rest/http/server.js';
import { answerOf, type DtmAnswer, DtmError, success } from './answers.js';
import { DtmAuthenticator } from './authentication.js';
import { notJson, RPC_PATH } from './json-rpc.js';
import { dtmRoutes } from './routes.js';

/** Creates the server with all its routes, but does not listen yet. `isReady` reports whether the node accepts transactions. */
export async function createDtmServer(
  app: INestApplicationContext,
  configuration: Configuration,
  isReady: () => boolean,
): Promise<FastifyInstance> {
  const log = app.get(Log);
  const server = createHttpAdapter(configuration.limits.bodyBytes, log, configuration.scheme).getInstance<FastifyInstance>();
  app.get(Credentials).secure(server.server);
  const routes = dtmRoutes(app, configuration, isReady);
  limitRequests(server, configuration);
  server.addHook('onRequest', (request, _reply, done) => done(refusalOfPage(request)));
  if (configuration.access === null) rejectOtherHosts(new Set(configuration.http.allowedHosts), server);
  setKnownRoutes(server, routes);
  guardRoutes(server, accessRulesOf(routes), guardingOf(app, configuration));
  const warnOfWorkflow = limitedWarnings(log, 'prepareWorkflow of a dtm client was refused');
  server.setErrorHandler((error, request, reply) => {
    if (error instanceof NotJson && request.routeOptions.url === RPC_PATH) return send(reply, { status: 200, body: notJson() });
    const problem = error instanceof DtmError ? error : failureOf(error, request, log);
    const answer = answerOf(problem);
    // Log the reason here, because the Go and C# clients ignore this response's status and crash without showing it.
    if (request.routeOptions.url?.endsWith('/prepareWorkflow')) {
      warnOfWorkflow({
        code: 'dtm_workflow_refused',
        status: answer.status,
        detail: problem instanceof DtmError ? problem.message : problem.detail,
      });
    }
    return send(reply, answer);
  });
  server.setNotFoundHandler((_request, reply) => send(reply, { status: 404, body: { message: 'There is no such route.' } }));
  for (const { method, path, run } of routes) {
    server.route({
      method,
      url: registeredPath(path),
      handler: async (request, reply) => {
        const body = await run(request, reply);
        return send(reply, body === null ? success : { status: 200, body });
      },
    });
  }
  await server.ready();
  return server;
}

function send(reply: FastifyReply, { status, body }: DtmAnswer): FastifyReply {
  // The metrics route sends its own response.
  if (reply.sent) return reply;
  return reply.code(status).header('content-type', 'application/json; charset=utf-8').send(JSON.stringify(body));
}

/** The same limits as for the API; the size of all bodies in memory is counted for this server alone. */
function limitRequests(server: FastifyInstance, { limits, access }: Configuration): void {
  queueRequestsPerConnection(server);
  closeUnreadConnections(server);
  limitHeldBytes(server, new Quota(limits.heldBytes, sharePerPrincipal(access)));
  closeIdleConnectionsOnShutdown(server);
  server.removeAllContentTypeParsers();
  const largeBodies = new LargeBodies();
  server.addContentTypeParser('*', { parseAs: 'buffer' }, (_request, body, done) => {
    const parse = () => {
      const read = parsed(body as Buffer);
      done(read instanceof NotJson ? read : null, read);
    };
    if (body.length < LARGE_BODY_BYTES) parse();
    else largeBodies.take(body.length, parse);
  });
}

class NotJson extends DtmError {
  /** `where` locates the error, or is `null` if no single character caused it. */
  constructor(where: string | null) {
    super(500, `The body is not JSON${where === null ? '' : `: ${where}`}.`);
  }
}

function parsed(bytes: Buffer): unknown {
  const text = decodeText(bytes);
  if (text === undefined) return new NotJson(null);
  try {
    return JSON.parse(text) as unknown;
  } catch (error) {
    return new NotJson(syntaxErrorIn(text, error));
  }
}

/** Rejects requests from web pages, because on this server GET requests change state and any content type is accepted. */
function refusalOfPage({ headers }: FastifyRequest): ApiError | undefined {
  if (headers.origin === undefined && headers['sec-fetch-site'] === undefined) return undefined;
  return new ApiError('other_site', 'Browsers cannot use this port.');
}

function guardingOf(app: INestApplicationContext, { dtm }: Configuration): GuardParts {
  const { guarding } = app.get(AccessControl);
  if (guarding === null) return null;
  return { refusals: guarding.refusals, authenticator: new DtmAuthenticator(guarding.authenticator, app.get(ApiKeys), dtm.anonymous) };
}
