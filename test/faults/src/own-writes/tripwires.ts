/** Proxies on the links of the order service, which hold back a pivot, a COMMIT, a submit or its response while a fault strikes. */
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Server, type Socket } from 'node:net';

export const MOMENTS = ['pivot', 'COMMIT', 'submit'] as const;
export type Moment = (typeof MOMENTS)[number];

/** The numbers of the instance and of the node on a connection. One to the database counts as that of the instance's first node. */
export interface Link {
  readonly instance: number;
  readonly node: number;
}

export interface Trap {
  readonly moment: Moment;
  /** `before` holds the request, and `after` its response. */
  readonly when: 'before' | 'after';
  readonly strike: (link: Link) => Promise<'cut' | 'pass'>;
}

/** Recognizes the packets of one connection. */
interface Reader {
  momentsIn(request: string): readonly Moment[];
  isResponse(packet: string): boolean;
}

const readers = {
  coordinator: (): Reader => ({
    momentsIn: (request) => (['pivot', 'submit'] as const).filter((moment) => request.includes(moment)),
    // The response to a shared request starts with its headers, and has lines for other commands.
    isResponse: (packet) => packet.includes('_commit'),
  }),
  database(): Reader {
    let hasOrder = false;
    return {
      momentsIn(request) {
        hasOrder ||= /INSERT INTO .placed_order|DELETE FROM .cart/.test(request);
        const commitsOrder = hasOrder && /COMMIT\b/.test(request);
        if (commitsOrder || /ROLLBACK\b/.test(request)) hasOrder = false;
        return commitsOrder ? ['COMMIT'] : [];
      },
      isResponse: () => true,
    };
  },
};

export class Tripwires {
  /** Each springs once, on whichever link reaches its moment first. */
  readonly traps = new Set<Trap>();
  private readonly servers: Server[] = [];
  private readonly sockets = new Set<Socket>();

  /** Returns the URL by which an instance reaches `url` through a proxy. */
  async before(url: string, peer: keyof typeof readers, link: Link): Promise<string> {
    const address = new URL(url);
    const port = Number(address.port);
    const server = createServer({ noDelay: true }, (client) => this.connect(client, port, readers[peer](), link));
    this.servers.push(server);
    await once(server.listen(0, '127.0.0.1'), 'listening');
    address.port = String((server.address() as AddressInfo).port);
    return address.href;
  }

  close(): void {
    for (const server of this.servers) server.close();
    for (const socket of this.sockets) socket.destroy();
  }

  private connect(client: Socket, port: number, reader: Reader, link: Link): void {
    const target = connect({ host: '127.0.0.1', port, noDelay: true });
    this.sockets.add(client);
    client.on('close', () => this.sockets.delete(client));
    let awaited: readonly Moment[] = [];
    forward(client, target, (packet) => {
      awaited = reader.momentsIn(packet);
      return this.take('before', awaited)?.strike(link);
    });
    forward(target, client, (packet) => (reader.isResponse(packet) ? this.take('after', awaited)?.strike(link) : undefined));
  }

  private take(when: Trap['when'], moments: readonly Moment[]): Trap | undefined {
    const trap = [...this.traps].find((one) => one.when === when && moments.includes(one.moment));
    if (trap !== undefined) this.traps.delete(trap);
    return trap;
  }
}

function forward(from: Socket, to: Socket, inspect: (packet: string) => ReturnType<Trap['strike']> | undefined): void {
  from.on('error', () => undefined).on('close', () => to.destroySoon());
  from.on('data', (packet: Buffer) => {
    const striking = inspect(packet.toString('latin1'));
    if (striking === undefined) {
      to.write(packet);
      return;
    }
    from.pause();
    void striking.then((fate) => {
      if (fate === 'cut') from.destroy();
      else to.write(packet, () => from.resume());
    });
  });
}
