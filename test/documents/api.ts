/** Generates `docs/reference/api.md` from the definitions of the routes, below the conventions that hold for all of them. */
import { routes } from '../../apps/coordinator/src/features.js';
import {
  bodyRouteErrors,
  changingRouteErrors,
  guardedRouteErrors,
  type Route,
  v1RouteErrors,
} from '../../apps/coordinator/src/rest/api/route.js';
import { type ErrorDefinition, errorDefinitionOf } from '../../apps/coordinator/src/rest/errors.js';

/** The whole page as Markdown. */
export function apiDocument(): string {
  return [conventions, commonErrors(), sampleTransaction, index(), '## Examples\n', ...routes.flatMap(exampleOf)].join('\n');
}

function commonErrors(): string {
  const groups = [
    ['below `/v1/`', v1RouteErrors],
    ['with access control', guardedRouteErrors],
    ['other than `GET`', changingRouteErrors],
    ['with a body', bodyRouteErrors],
  ] as const;
  const rows = groups.map(([ofRoutes, codes]) => `| ${ofRoutes} | ${linksTo(codes.map(errorDefinitionOf))} |`);
  return `${errorsOfAll}\n| routes | errors |\n|---|---|\n${rows.join('\n')}\n`;
}

function linksTo(errors: readonly ErrorDefinition[]): string {
  return errors.map(({ code }) => `[\`${code}\`](../errors.md#${code})`).join(', ');
}

function index(): string {
  const rows = routes.map(({ method, path, summary, access, example }) => {
    const anchor = `${method} ${path}`
      .toLowerCase()
      .replace(/[^\w -]/g, '')
      .replaceAll(' ', '-');
    const route = `\`${method} ${path}\``;
    const name = example === undefined ? `<a id="${anchor}"></a>${route}` : `[${route}](#${anchor})`;
    return `| ${name} | ${summary} | ${[access].flat().join(', ')} |`;
  });
  return `## Routes\n\nThe last column lists the [roles](../operations/security.md#roles) that may call each route when access control is on.
A caller with the role \`service\` can access only the transactions that it has started, or whose access token (\`joinToken\`) it sends.\n
| route | effect | roles |\n|---|---|---|\n${rows.join('\n')}\n`;
}

function exampleOf({ method, path, example }: Route): readonly string[] {
  return example === undefined ? [] : [`### ${method} ${path}\n\n\`\`\`sh\n${example}\n\`\`\`\n`];
}

/** The parts of `docs/reference/api.md` that are not generated: conventions that hold for all routes. A coordinator's `/docs` does not show them. */

const conventions = `# REST API v1

The coordinator listens on \`http://127.0.0.1:4100\` by default (see [configuration](configuration.md)).
[openapi.json](../openapi.json) describes each route with its rules, fields, responses and errors.
A running coordinator shows that description at \`/docs\`, and serves it at \`/docs-json\` and \`/docs-yaml\`.

## Conventions

### Requests and responses

- Request bodies are JSON with the header \`content-type: application/json\`. Responses are JSON. Errors are \`application/problem+json\`; see [errors](../errors.md).
- Unknown fields and query parameters are rejected.
- \`null\` in an optional field means that the field is absent.
  This does not apply inside payloads, to fields in which \`null\` has its own meaning, such as the \`deadlineMs\` of a policy, or to the query of a job, which refuses it.
- The \`version\` of a transaction increases with every stored change. The \`ETag\` of a response that returns the transaction starts with this version.
- A GET request with the \`ETag\` of an earlier response in \`If-None-Match\` receives 304 without a body if nothing has changed.
- Clients that poll the lists of participants, approval requests or audit records should send \`cache-control: max-age=<seconds>\`.
  The coordinator may then return a cached response up to that age (at most five seconds) instead of reading the database again.

### Authentication

With \`ASSENT_AUTH=on\`, every request, except to a route that is marked as public, needs an API key or a token: \`-H 'authorization: Bearer assent_...'\` or \`-H 'x-api-key: assent_...'\`.
The key or token identifies the caller, who is called a principal and has one of four roles; see [security](../operations/security.md).
A caller with the role \`service\` can access the transactions that it started.
To access any other transaction, it must send that transaction's \`joinToken\` in the header \`assent-join-token\`; otherwise the response is 404.
The service that starts a transaction receives this token in the response, and passes it on to the services that need it.
A request with the header \`assent-joined\` needs the token even if it comes from that service.

With \`ASSENT_AUTH=off\`, the API is available on loopback only, and all callers share the identity \`local\`.
The \`host\` header must be a loopback name or listed in \`ASSENT_ALLOWED_HOSTS\`; otherwise the response is 421 \`host_not_allowed\`.
A request that carries proxy headers, such as \`x-forwarded-for\`, is served only if its host is listed in \`ASSENT_ALLOWED_HOSTS\`.

The examples below assume \`ASSENT_AUTH=off\`.
The demo, however, runs with \`ASSENT_AUTH=on\`, and writes a request header that contains its admin key to the file \`.assent/key\`.
To send an example to the demo, add that header with \`curl -H @.assent/key\`.

### Retries

- Set the gid in the start request, \`POST /v1/transactions\`, preferably to a UUIDv7.
  The gid serves as an idempotency key. If you use the client library, it generates the gid for you.
  With a gid, every request is safe to retry, even after the error \`outcome_unknown\`.
- A start request that repeats the gid and the content of an earlier one returns 200 and the existing transaction. If the content differs, it returns 409 \`gid_conflict\`.
  The coordinator compares the two bodies as canonical JSON (RFC 8785), and ignores \`wait\` and \`timeoutMs\`.
- Without a gid, the coordinator generates one, and the response has \`"safeToRepeat": false\`: a retry would start a second transaction.
- A UUIDv7 contains its creation time. If that time is more than \`ASSENT_RETENTION_DAYS\` ago, the start request is rejected with \`gid_expired\`.
- Any other gid, such as \`order-77\`, is forgotten when its transaction is deleted after \`ASSENT_RETENTION_DAYS\`, so a later retry starts a second transaction.
  \`safeToRepeatUntil\` in the response shows until when a retry is safe.
  A participant that still remembers the first transaction rejects the calls of the second one with \`gid_reused\`, and the second transaction aborts.
  If less than its \`retentionMs\` lies between the two starts, it [answers from its old records](../operations/retention.md#reusing-a-gid) instead.
- Every 429 and 503 response has a \`Retry-After\` header.

### Waiting for an outcome

The field \`wait\` of a request delays the response until the transaction has reached a state, either \`decided\` or \`final\`.
A transaction is \`decided\` once the decision to commit or abort is stored, and \`final\` once all of its branches have finished as well.
The request returns 200 when the transaction reaches that state, and 202 if the wait times out.
The transaction continues in both cases. If the client closes the connection, the wait ends.

### Branches

- A branch is the part of a transaction that runs in one participant service. The branches of a saga are also called steps.
- The steps of a saga run in the listed order. To define a dependency graph instead, list in each step's \`after\` the steps that must succeed first; \`"after": []\` marks a step that depends on none.
- The branches of a TCC transaction run in parallel, unless \`after\` defines an order.
- A contract is the named interface that a branch calls, such as \`inventory.reserve\`. The part before the first \`.\` names the participant.
- The \`id\` of a branch defaults to the name of its contract.

### Payloads and results

- Payloads are stored as JSON values, so their whitespace, their escape sequences and the order of integer-like object keys may change.
- Numbers that an IEEE 754 double cannot represent exactly, such as 12345678901234567890 or 1e400, are rejected with \`unsafe_number\`. Send them as strings.
- Duplicate keys, and the keys \`__proto__\`, \`constructor\` and \`prototype\`, are rejected.
- The result of a branch is returned exactly as the participant wrote it, so it can contain a number such as \`9007199254740993\`.
  A client that parses numbers as doubles may lose digits of such a number; the client library returns it as a string.
- A response includes the results of the branches, in branch order, up to a total of 1 MiB. Results that do not fit are omitted and marked with \`resultOnRequest\`.
  Request them by branch id, as in \`GET /v1/transactions/{gid}?resultsOf=stock,charge\`.

### Connections

The coordinator processes the requests of a connection one at a time.
It closes a connection if the client pipelines more than 100 requests, or does not read a response for ten seconds.

### Tracing

A start request with a \`traceparent\` header (W3C) or B3 headers joins the trace of the caller. All of the transaction's calls to participants continue that trace, and logs contain its \`traceId\`.
A retried start request may belong to a different trace than the original request.
If you configure links to your own tools, such as a trace viewer, in \`ASSENT_LINKS\`, they appear in the \`links\` field of a transaction.
`;

const errorsOfAll = `## Common errors

Each row of this table lists errors that a whole group of routes can return.
The OpenAPI description lists all errors of each route.
`;

const sampleTransaction = `## The transaction

Most routes under \`/v1/transactions\` respond with the current state of the transaction, as in this example:

\`\`\`json
{
  "gid": "order-77", "name": "unnamed", "pattern": "tcc", "driver": "coordinator", "policy": { "name": "standard", "version": 1 },
  "status": "committed", "version": 3, "key": null, "mixed": false, "paused": false,
  "createdAt": "2026-11-25T08:00:00.012Z", "deadlineAt": "2026-11-25T08:00:30.012Z", "finishedAt": "2026-11-25T08:00:00.047Z",
  "decision": { "kind": "commit", "at": "2026-11-25T08:00:00.029Z" },
  "branches": [
    { "id": "room", "contract": "hotel.room", "after": [], "pivot": false, "run": "coordinator", "attention": "none",
      "forward": { "op": "try", "outcome": "succeeded", "attempts": 1, "result": {} },
      "end": { "op": "confirm", "outcome": "succeeded", "attempts": 1, "result": {} } } ],
  "links": { "self": "/v1/transactions/order-77", "wait": "/v1/transactions/order-77/wait", "timeline": "/v1/transactions/order-77/timeline" }
}
\`\`\`
`;
