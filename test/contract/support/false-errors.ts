/** A TCP proxy in front of a database that answers one successful commit with an error, as a cluster that loses its majority does. */
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';

const MESSAGE = 'an error, although it committed';
/** The flag in the status of a MySQL OK packet that announces further results. */
const MORE_RESULTS = 8;
/** PostgreSQL's ReadyForQuery message outside a transaction. */
const READY = Buffer.from('Z\0\0\0\x05I');

export class FalseErrors {
  private code: number | string | null = null;
  private readonly sockets: Socket[] = [];
  private readonly server = createServer({ noDelay: true }, (client) => this.join(client));

  private constructor(private readonly target: URL) {}

  static async start(targetUrl: string): Promise<FalseErrors> {
    const proxy = new FalseErrors(new URL(targetUrl));
    await once(proxy.server.listen(0, '127.0.0.1'), 'listening');
    return proxy;
  }

  get url(): string {
    return Object.assign(new URL(this.target), { port: (this.server.address() as AddressInfo).port }).href;
  }

  get isArmed(): boolean {
    return this.code !== null;
  }

  /** `code` is an error number of MySQL, or an SQLSTATE of PostgreSQL. */
  answerNextCommit(code: number | string): void {
    this.code = code;
  }

  async stop(): Promise<void> {
    for (const socket of this.sockets) socket.destroy();
    await once(this.server.close(), 'close');
  }

  private join(client: Socket): void {
    const upstream = connect({ port: Number(this.target.port), host: this.target.hostname, noDelay: true });
    this.sockets.push(client, upstream);
    client.on('error', () => undefined).on('close', () => upstream.destroy());
    upstream.on('error', () => undefined).on('close', () => client.destroy());
    let held: Buffer | null = null;
    client.on('data', (request: Buffer) => {
      if (this.isArmed && /COMMIT\b|CALL "/.test(request.toString())) held = Buffer.alloc(0);
      upstream.write(request);
    });
    upstream.on('data', (response: Buffer) => {
      if (held === null || this.code === null) return void client.write(response);
      held = Buffer.concat([held, response]);
      const falsified = typeof this.code === 'number' ? withMysqlError(held, this.code) : withPostgresError(held, this.code);
      if (falsified === null) return;
      [held, this.code] = [null, null];
      client.write(falsified);
    });
  }
}

/** Replaces the last OK packet. Returns `null` while the response is incomplete. */
function withMysqlError(response: Buffer, errno: number): Buffer | null {
  for (let at = 0; at + 11 <= response.length; at += 4 + response.readUIntLE(at, 3)) {
    const isEmptyOk = response.readUIntLE(at + 4, 3) === 0;
    if (!isEmptyOk || (response.readUInt16LE(at + 7) & MORE_RESULTS) !== 0) continue;
    const text = Buffer.from(`#HY000${MESSAGE}`);
    const header = Buffer.from([text.length + 3, 0, 0, response.readUInt8(at + 3), 0xff, errno & 0xff, errno >> 8]);
    return Buffer.concat([response.subarray(0, at), header, text]);
  }
  return null;
}

function withPostgresError(response: Buffer, sqlState: string): Buffer | null {
  if (!response.subarray(-READY.length).equals(READY)) return null;
  const fields = Buffer.from(`SERROR\0C${sqlState}\0M${MESSAGE}\0\0`);
  return Buffer.concat([Buffer.from('E\0\0\0'), Buffer.from([fields.length + 4]), fields, READY]);
}
