/** A participant without the library, with a barrier of its own. Each fault leaves out one part of that barrier. */
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { setTimeout as delay } from 'node:timers/promises';
import { Webhook } from 'standardwebhooks';

export const KEY = `whsec_${Buffer.from('the key of the hotel, 32 bytes..').toString('base64')}`;

export type Fault =
  | 'works again for a repeated call'
  | 'fails to cancel what it never tried'
  | 'accepts late calls'
  | 'reads first and writes later'
  | 'forgets refusals'
  | 'forgets calls whose connection was lost'
  | 'keeps its barrier in memory'
  | 'believes every caller';

interface Answer {
  readonly status: number;
  readonly body?: object;
}

interface Row {
  readonly forward?: Answer;
  readonly end?: string;
}

/** Throws unless both the body and the start time are signed. The library parses what it verifies, and a time is valid JSON. */
function verify(body: string, headers: Record<string, string>): void {
  const { 'assent-begun': begun = '', 'assent-begun-signature': signature = '', 'webhook-id': id } = headers;
  new Webhook(KEY).verify(body, headers);
  new Webhook(KEY).verify(begun, { ...headers, 'webhook-id': `begun/${id}`, 'webhook-signature': signature });
}

const done: Answer = { status: 204 };
const refused = (code: string): Answer => ({ status: 409, body: { code } });
/** Long enough that other calls, or the end of the connection, arrive during the work. */
const WORK_MS = 300;

export class HandwrittenHotel {
  readonly rooms = { free: 1_000, booked: 0, sold: 0 };
  private readonly rows = new Map<string, Row>();
  private readonly server: Server;
  private last: Promise<unknown> = Promise.resolve();

  constructor(private readonly fault: Fault | null) {
    this.server = createServer((request, response) => void this.serve(request, response));
  }

  async start(): Promise<string> {
    await new Promise<void>((resolve) => this.server.listen(0, '127.0.0.1', resolve));
    return `http://127.0.0.1:${(this.server.address() as AddressInfo).port}`;
  }

  /** Loses what is in memory, and the calls in progress. */
  async restart(): Promise<void> {
    this.server.closeAllConnections();
    await this.last;
    if (this.fault === 'keeps its barrier in memory') this.rows.clear();
  }

  async stop(): Promise<void> {
    this.server.closeAllConnections();
    await new Promise((resolve) => this.server.close(resolve));
  }

  private async serve(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const chunks: Buffer[] = [];
    for await (const chunk of request) chunks.push(chunk as Buffer);
    const { status, body } = await this.answer(request, Buffer.concat(chunks).toString(), response);
    response.writeHead(status, { 'content-type': 'application/json' }).end(body === undefined ? '' : JSON.stringify(body));
  }

  private async answer(request: IncomingMessage, body: string, response: ServerResponse): Promise<Answer> {
    const headers = request.headers as Record<string, string>;
    try {
      if (this.fault !== 'believes every caller') verify(body, headers);
    } catch {
      return { status: 401 };
    }
    const [gid = '', , , op = ''] = String(headers['webhook-id']).split('/');
    if (request.url !== `/assent/hotel.room/${op}`) return { status: 400 };
    const { rooms = 1 } = JSON.parse(body) as { rooms?: number };
    const work = () => this.call(op, gid, rooms, response);
    if (this.fault === 'reads first and writes later') return work();
    const answered = this.last.then(work);
    this.last = answered;
    return answered;
  }

  private async call(op: string, gid: string, rooms: number, response: ServerResponse): Promise<Answer> {
    const row = this.rows.get(gid) ?? {};
    if (op === 'try') return this.book(gid, row, rooms, response);
    if (op === 'confirm') return this.sell(gid, row, rooms);
    if (op === 'cancel') return this.free(gid, row, rooms);
    return { status: 404 };
  }

  private async book(gid: string, row: Row, rooms: number, response: ServerResponse): Promise<Answer> {
    if (row.end === 'cancel' && this.fault !== 'accepts late calls') return refused('rolled_back');
    if (row.forward !== undefined && this.fault !== 'works again for a repeated call') return row.forward;
    if (this.fault === 'reads first and writes later') await delay(WORK_MS / 10);
    const forward = rooms > this.rooms.free ? refused('FULL') : done;
    if (forward === done) this.move('free', 'booked', rooms);
    if (this.fault === 'forgets calls whose connection was lost' && (await isClosed(response))) return forward;
    if (forward === done || this.fault !== 'forgets refusals') this.rows.set(gid, { ...row, forward });
    return forward;
  }

  private async sell(gid: string, row: Row, rooms: number): Promise<Answer> {
    if (row.end !== undefined) return row.end === 'confirm' ? done : refused('already_rolled_back');
    if (row.forward !== done) return refused('not_prepared');
    this.move('booked', 'sold', rooms);
    this.rows.set(gid, { ...row, end: 'confirm' });
    return done;
  }

  private free(gid: string, row: Row, rooms: number): Answer {
    if (row.end !== undefined) return row.end === 'cancel' ? done : refused('already_committed');
    if (row.forward === undefined && this.fault === 'fails to cancel what it never tried')
      return { status: 404, body: { error: 'no such booking' } };
    if (row.forward === done) this.move('booked', 'free', rooms);
    this.rows.set(gid, { ...row, end: 'cancel' });
    return done;
  }

  private move(from: keyof HandwrittenHotel['rooms'], to: keyof HandwrittenHotel['rooms'], rooms: number): void {
    this.rooms[from] -= rooms;
    this.rooms[to] += rooms;
  }
}

/** Waits for the end of the connection, but not for ever. */
async function isClosed(response: ServerResponse): Promise<boolean> {
  const closed = new Promise<true>((resolve) => response.once('close', () => resolve(true)));
  return response.destroyed || Promise.race([closed, delay(WORK_MS, false)]);
}
