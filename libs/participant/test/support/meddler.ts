/** A proxy for MySQL and MariaDB that runs a statement in a client's session without its knowledge, to make a rare race happen for sure. */
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';

interface Meddling {
  /** Chooses the request, while no other is in flight on its connection. */
  readonly before: RegExp;
  readonly run: string;
  /** The error with which the request then fails, instead of being executed. */
  readonly errno?: number;
}

export class Meddler {
  /** What to do once. It is `undefined` again when that has happened. */
  next: Meddling | undefined;
  readonly requests: string[] = [];
  private readonly listener = createServer({ noDelay: true }, (client) => this.accept(client));
  private readonly clients = new Set<Socket>();

  constructor(private readonly serverUrl: string) {}

  /** Returns the URL through which clients reach the server. */
  async listen(): Promise<string> {
    await once(this.listener.listen(0, '127.0.0.1'), 'listening');
    return Object.assign(new URL(this.serverUrl), { host: `127.0.0.1:${(this.listener.address() as AddressInfo).port}` }).href;
  }

  async close(): Promise<void> {
    for (const client of this.clients) client.destroy();
    await once(this.listener.close(), 'close');
  }

  private accept(client: Socket): void {
    const { hostname, port } = new URL(this.serverUrl);
    const server = connect({ host: hostname, port: Number(port), noDelay: true });
    let held: Buffer | undefined;
    this.clients.add(client);
    client.on('data', (packet: Buffer) => {
      const { next } = this;
      // With MySQL, a query may begin with an empty list of attributes.
      const prefix = packet[4] === COM_QUERY && packet[5] === 0 ? '\0\x01' : '';
      const request = packet.subarray(5 + prefix.length).toString('latin1');
      this.requests.push(request);
      if (next?.before.test(request) !== true) return void server.write(packet);
      this.next = undefined;
      held = next.errno === undefined ? packet : queryPacket(`${prefix}SIGNAL SQLSTATE 'HY000' SET MYSQL_ERRNO = ${next.errno}`);
      client.pause();
      server.write(queryPacket(prefix + next.run));
    });
    server.on('data', (packet: Buffer) => {
      if (held === undefined) return void client.write(packet);
      server.write(held);
      held = undefined;
      client.resume();
    });
    client.on('error', () => undefined).on('close', () => server.destroy());
    server.on('error', () => undefined).on('close', () => client.destroy());
  }
}

const COM_QUERY = 3;

function queryPacket(text: string): Buffer {
  const packet = Buffer.from([0, 0, 0, 0, COM_QUERY, ...Buffer.from(text)]);
  packet.writeUIntLE(packet.length - 4, 0, 3);
  return packet;
}
