/** `POST /v1/commands`: runs several commands of one client, and streams their responses. Under load, a request costs more than its command. */
import type { OutgoingHttpHeaders, ServerResponse } from 'node:http';
import { Socket } from 'node:net';
import type { LocalResponse } from '@assent/embedded';
import {
  BATCH_HEADERS,
  type BatchLine,
  MAX_BATCH_CALLS,
  MAX_SHARED_ANSWER_BYTES,
  SHARED_PATH,
  SHARED_RESPONSE_MS,
  SHARED_WAIT_MS,
  type SharedCommand,
  sharedCommandNames,
} from '@assent/protocol';
import { validator } from '@assent/transport/api';
import { Body, Controller, Res } from '@nestjs/common';
import type { FastifyReply } from 'fastify';
import { openTo, principalOf } from '../rest/access/index.js';
import { Route } from '../rest/api/route.js';
import { onceClosed, UNREAD_ANSWER_MS } from '../rest/http/connections.js';
import { HeldBytes, MIN_COUNTED_BYTES } from '../rest/http/quota.js';
import { DirectCommands } from './direct-commands.js';

const commandSchema = {
  type: 'object',
  additionalProperties: false,
  required: ['name', 'body'],
  properties: {
    name: { type: 'string', enum: sharedCommandNames, description: 'The operation whose request this command replaces.' },
    gid: { type: 'string', description: 'The gid in the path of that request.' },
    headers: {
      type: 'object',
      additionalProperties: { type: 'string' },
      description: 'Its headers in lower case, such as `assent-join-token` and `traceparent`. Credentials are ignored here.',
    },
    body: { type: 'string', description: 'Its body, as JSON text.' },
  },
};

const requestSchema = {
  type: 'object',
  additionalProperties: false,
  required: ['commands'],
  properties: {
    commands: { type: 'array', minItems: 1, maxItems: MAX_BATCH_CALLS, items: commandSchema, description: 'They run concurrently.' },
  },
};

const readRequest = validator<{ readonly commands: readonly SharedCommand[] }>(requestSchema);

@Controller()
export class SharedRequestController {
  constructor(
    private readonly commands: DirectCommands,
    private readonly heldBytes: HeldBytes,
  ) {}

  @Route(`POST ${SHARED_PATH}`, {
    name: 'runCommands',
    summary: 'Runs several starts, registrations and commits',
    notes:
      'A node offers this route with the header `assent-batches: 1` on its responses to those requests. Each command is authorized, ' +
      `validated and answered like a request of its own, but waits for at most ${SHARED_WAIT_MS} ms. The response ends after at most ` +
      `${SHARED_RESPONSE_MS} ms. A command without a line has an unknown outcome, so repeat it in a request of its own. Do the same ` +
      `if its line has \`omittedBytes\`, because its body exceeds ${MAX_SHARED_ANSWER_BYTES} bytes or the node's free memory.`,
    example: `curl -s localhost:4100/v1/commands -H 'content-type: application/json' -d '{ "commands": [
  { "name": "submit", "gid": "transfer-5", "body": "{ \\"branches\\": [\\"inventory.reserve\\"] }" } ] }'`,
    access: openTo.initiators,
    body: requestSchema,
    answers: [
      {
        status: 200,
        meaning:
          'One line of JSON for each command, sent as it ends. A line has the index of the command in `call`, its `status`, its `body` ' +
          'as JSON text, `tookMs`, and `retryAfter` if there is such a header.',
      },
    ],
  })
  run(@Body() raw: unknown, @Res() reply: FastifyReply): void {
    const { commands } = readRequest(raw);
    const principal = principalOf(reply);
    const lines = new Lines(reply, commands.length, (bytes) => this.heldBytes.take(principal.name, bytes));
    const origin = { principal, onDisconnect: (giveUp: () => void) => lines.onClose(giveUp), maxWaitMs: SHARED_WAIT_MS };
    for (const [index, command] of commands.entries()) void this.commands.answer(command, origin).then((one) => lines.add(index, one));
  }
}

/** The response. The lines of one turn of the event loop are written together. */
class Lines {
  private readonly raw: ServerResponse;
  private readonly startedMs = performance.now();
  private readonly timer = setTimeout(() => this.end(), SHARED_RESPONSE_MS);
  private readonly ready: { -readonly [Member in keyof BatchLine]: BatchLine[Member] }[] = [];
  private readonly whenClosed: (() => void)[] = [];
  private bytes = 0;

  constructor(
    reply: FastifyReply,
    private unanswered: number,
    private readonly hold: (bytes: number) => (() => void) | null,
  ) {
    this.raw = reply.hijack().raw;
    this.raw.writeHead(200, Object.assign(reply.getHeaders(), BATCH_HEADERS) as OutgoingHttpHeaders);
    // Requests that tests inject have no connection.
    if (this.raw.socket instanceof Socket) this.raw.setTimeout(UNREAD_ANSWER_MS);
    onceClosed(reply, () => {
      clearTimeout(this.timer);
      for (const listener of this.whenClosed) listener();
    });
  }

  onClose(listener: () => void): void {
    if (this.raw.closed) listener();
    else this.whenClosed.push(listener);
  }

  add(call: number, { status, headers, body }: LocalResponse): void {
    if (this.isOver) return;
    const bytes = Buffer.byteLength(body);
    if (this.makeRoom(bytes)) this.ready.push({ call, status, body, retryAfter: headers['retry-after'], tookMs: 0 });
    else this.ready.push({ call, status, body: remainderOf(body), omittedBytes: bytes });
    this.unanswered -= 1;
    if (this.unanswered === 0) this.end();
    else if (this.ready.length === 1) setImmediate(() => this.isOver || this.raw.write(this.takeText()));
  }

  private get isOver(): boolean {
    return this.raw.writableEnded || this.raw.closed;
  }

  /** Counts the lines against the node's memory limit, as `limitHeldBytes` does with other responses. */
  private makeRoom(bytes: number): boolean {
    if (bytes > MAX_SHARED_ANSWER_BYTES) return false;
    this.bytes += bytes;
    if (this.bytes < MIN_COUNTED_BYTES) return true;
    const release = this.hold(bytes);
    if (release !== null) this.onClose(release);
    return release !== null;
  }

  private end(): void {
    clearTimeout(this.timer);
    this.raw.end(this.takeText());
  }

  /** `tookMs` is the time of writing, so that the client does not blame a proxy for a delay in this process. */
  private takeText(): string {
    const tookMs = Math.floor(performance.now() - this.startedMs);
    let text = '';
    for (const line of this.ready.splice(0)) {
      line.tookMs = tookMs;
      text += `${JSON.stringify(line)}\n`;
    }
    return text;
  }
}

/** Keeps the one member of an omitted body that a repetition cannot tell: whether the transaction had existed before. */
function remainderOf(body: string): string {
  const { resumed } = JSON.parse(body) as { readonly resumed?: true };
  return JSON.stringify({ resumed });
}
