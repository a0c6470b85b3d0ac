/** A scripted node that offers shared requests. It holds each single request that would wait, until that wait is over or is released. */
import { once } from 'node:events';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { json } from 'node:stream/consumers';
import { type BatchLine, SHARED_PATH, type SharedCommand } from '@assent/protocol';
import { aBranch, aTransaction } from '../../../test/support/coordinator/scripted-coordinator.js';

interface Body {
  readonly gid?: string;
  readonly timeoutMs?: number;
  readonly commands: readonly SharedCommand[];
}

export const gidOf = ({ gid, body }: SharedCommand) => gid ?? (JSON.parse(body) as Body).gid;

export function lineOf(call: number, fields: object, line: Partial<BatchLine> = {}): string {
  return `${JSON.stringify({ call, status: 200, body: JSON.stringify(aTransaction('committed', { ...fields })), ...line })}\n`;
}

export class SharingNode {
  url = '';
  offer: Record<string, string> = { 'assent-batches': '1' };
  singleStatus = 200;
  readonly singles: { readonly gid: string; readonly body: Body }[] = [];
  readonly shared: { readonly commands: readonly SharedCommand[]; readonly authorization?: string }[] = [];
  /** Requests are held if their gid starts with `hot`. */
  readonly held = new Set<() => void>();
  onShared = (response: ServerResponse, commands: readonly SharedCommand[]): unknown =>
    response.end(commands.map((command, call) => lineOf(call, { gid: gidOf(command) })).join(''));
  private isReleased = false;
  private readonly server = createServer((request, response) => void this.serve(request, response));

  async start(): Promise<this> {
    await once(this.server.listen(0, '127.0.0.1'), 'listening');
    this.url = `http://127.0.0.1:${(this.server.address() as AddressInfo).port}`;
    return this;
  }

  release(): void {
    this.isReleased = true;
    for (const answer of this.held) answer();
  }

  stop(): void {
    this.server.close().closeAllConnections();
  }

  private async serve(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const body = (await json(request)) as Body;
    if (request.url === SHARED_PATH) {
      this.shared.push({ commands: body.commands, authorization: request.headers.authorization });
      this.onShared(response, body.commands);
      return;
    }
    const gid = body.gid ?? request.url?.split('/')[3] ?? '';
    this.singles.push({ gid, body });
    const isHot = () => gid.startsWith('hot') && !this.isReleased;
    const answer = () => {
      clearTimeout(timer);
      this.held.delete(answer);
      const branch = aBranch('a', isHot() ? 'in_flight' : 'succeeded');
      const transaction = aTransaction(isHot() ? 'active' : 'committed', { gid, branch, resumed: true });
      response.writeHead(this.singleStatus, this.offer).end(JSON.stringify(transaction));
    };
    const timer = setTimeout(answer, isHot() ? body.timeoutMs : 0);
    this.held.add(answer);
  }
}
