/**
 * The connections on which nothing was sent, such as those that browsers and load balancers open in advance. Node does not count them as
 * idle, and a closing server no longer times them out, so they would keep it from closing.
 */
import type { Server, Socket } from 'node:net';

const CHECK_EVERY_MS = 100;

export type WatchedServer = Pick<Server, 'listening' | 'on' | 'once'>;

export class SilentConnections {
  private readonly sockets = new Set<Socket>();

  constructor(private readonly server: WatchedServer) {
    const track = (socket: Socket) => {
      this.sockets.add(socket);
      socket.once('close', () => this.sockets.delete(socket));
    };
    server.on('connection', track);
    // The TCP socket counts the bytes of the handshake, and the TLS socket only those that follow it.
    server.on('secureConnection', track);
  }

  /** Closes them once the server has stopped listening. A connection that was accepted just before gets one interval for its request. */
  closeWithServer(): void {
    if (!this.server.listening) return;
    let hasStopped = false;
    const timer = setInterval(() => {
      if (hasStopped) this.close();
      hasStopped = !this.server.listening;
    }, CHECK_EVERY_MS).unref();
    this.server.once('close', () => clearInterval(timer));
  }

  private close(): void {
    for (const socket of this.sockets) if (socket.bytesRead === 0) socket.destroy();
  }
}
