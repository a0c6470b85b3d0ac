/** A proxy in front of the imitation of Stripe. It takes the provider away, lets it hang, and stops chosen requests on their way. */
import { EventEmitter, once } from 'node:events';
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import { text } from 'node:stream/consumers';
import { request } from 'undici';

export interface StripeRequest {
  /** The instance of the payment service that has sent it. */
  readonly instance: number;
  /** The path, with `:id` in the place of `id`. */
  readonly route: string;
  readonly id: string | undefined;
  readonly form: URLSearchParams;
}

/** The request waits for each hook. If the provider goes away meanwhile, the request gets no further. */
export interface Hooks {
  beforeEffect?(request: StripeRequest): Promise<void> | void;
  afterEffect?(request: StripeRequest): Promise<void> | void;
}

const ID = /(?<=\/)(?:cs|pi)_\w+/;

export class StripeFront {
  readonly hooks = new Set<Hooks>();
  private readonly servers: readonly Server[];
  private readonly events = new EventEmitter();
  private outages = 0;

  /** Each instance of the payment service has a port of its own, which tells their requests apart. */
  constructor(
    private readonly stripeUrl: string,
    private readonly ports: readonly number[],
  ) {
    this.servers = ports.map((_, instance) =>
      createServer((incoming, response) => void this.forward(instance, incoming, response).catch(() => response.destroy())),
    );
  }

  urlFor(instance: number): string {
    return `http://127.0.0.1:${this.ports[instance]}`;
  }

  async open(): Promise<void> {
    await Promise.all(this.servers.map((server, instance) => once(server.listen(this.ports[instance], '127.0.0.1'), 'listening')));
  }

  /** Cuts the open requests, and refuses new connections. */
  close(): void {
    this.outages += 1;
    for (const server of this.servers) server.close().closeAllConnections();
  }

  /** Accepts requests without answering them. Every second one takes effect at once, and the others only when the provider recovers. */
  hang(): void {
    const hasRecovered = once(this.events, 'recovered').then(() => void this.hooks.delete(hooks));
    let requests = 0;
    const hooks: Hooks = {
      beforeEffect() {
        requests += 1;
        return requests % 2 === 0 ? hasRecovered : undefined;
      },
      afterEffect: () => hasRecovered,
    };
    this.hooks.add(hooks);
  }

  /** Ends `hang`. A request takes effect even if its sender has long given up. */
  recover(): void {
    this.events.emit('recovered');
  }

  private async forward(instance: number, incoming: IncomingMessage, response: ServerResponse): Promise<void> {
    const { url: path = '', method = 'GET' } = incoming;
    const { host, connection, ...headers } = incoming.headers;
    const { outages } = this;
    const body = await text(incoming);
    const seen = { instance, route: path.replace(ID, ':id'), id: ID.exec(path)?.[0], form: new URLSearchParams(body) };
    for (const hooks of this.hooks) await hooks.beforeEffect?.(seen);
    if (this.outages !== outages) return;
    const answer = await request(`${this.stripeUrl}${path}`, { method, headers, body });
    const answered = await answer.body.text();
    for (const hooks of this.hooks) await hooks.afterEffect?.(seen);
    // A reused connection that the server has just closed would be an unplanned fault.
    response.writeHead(answer.statusCode, { 'content-type': 'application/json', connection: 'close' }).end(answered);
  }
}
