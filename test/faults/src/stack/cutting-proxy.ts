/** Stands before an HTTP server, and cuts some of its streamed responses at a random byte, so that only a part of their lines arrives. */
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';

export class CuttingProxy {
  streams = 0;
  cuts = 0;
  private readonly sockets = new Set<Socket>();
  private readonly server = createServer({ noDelay: true }, (client) => this.link(client));

  /** One of `every` streams is cut. */
  constructor(
    private readonly targetPort: number,
    private readonly every: number,
    private readonly random: () => number,
  ) {}

  /** Returns the proxy's URL. */
  async listen(port = 0): Promise<string> {
    await once(this.server.listen(port, '127.0.0.1'), 'listening');
    return `http://127.0.0.1:${(this.server.address() as AddressInfo).port}`;
  }

  close(): void {
    this.server.close();
    for (const socket of this.sockets) socket.destroy();
  }

  private link(client: Socket): void {
    const target = connect({ host: '127.0.0.1', port: this.targetPort, noDelay: true });
    this.sockets.add(client);
    client.on('error', () => undefined).pipe(target);
    target.on('error', () => undefined).on('close', () => client.destroySoon());
    client.on('close', () => {
      this.sockets.delete(client);
      target.destroy();
    });
    let isDoomed = false;
    target.on('data', (packet: Buffer) => {
      if (packet.includes('application/x-ndjson')) {
        this.streams += 1;
        isDoomed = this.streams % this.every === 0;
      }
      const firstLine = packet.indexOf('{');
      if (!isDoomed || firstLine < 0) {
        client.write(packet);
        return;
      }
      this.cuts += 1;
      client.write(packet.subarray(0, firstLine + Math.floor(this.random() * (packet.length - firstLine))));
      target.destroy();
    });
  }
}
