/** A scripted participant that offers batches, and an invoker that has received the offer. */
import type { ServerResponse } from 'node:http';
import type { BranchCall } from '@assent/engine';
import type { BatchedCall, BatchLine } from '@assent/protocol';
import type { HttpBranchInvoker } from '../src/index.js';
import { aCall, always, anInvoker, ManualClock, outcomeIn } from './callers.js';
import { type ReceivedCall, type Script, ScriptedServer } from './scripted-server.js';

export type BatchScript = (response: ServerResponse, calls: readonly BatchedCall[]) => void;

export const OFFER = { 'assent-batches': '1', 'assent-took-ms': '1' };

export const lineOf = (line: BatchLine) => `${JSON.stringify(line)}\n`;

/** The lines with which each call succeeds with its gid as the result. */
export const successesOf = (calls: readonly BatchedCall[]) => calls.map(({ gid }, call) => lineOf({ call, status: 200, body: `"${gid}"` }));

const isBatch = ({ path }: ReceivedCall) => path === '/assent/inventory._batch/calls';

export class BatchingServer {
  readonly clock = new ManualClock();
  readonly invoker: HttpBranchInvoker;
  onBatch: BatchScript = (response, calls) => response.end(successesOf(calls).join(''));
  onSingle: Script = (response) => response.writeHead(200, OFFER).end('"alone"');

  private constructor(
    readonly server: ScriptedServer,
    options: Parameters<typeof anInvoker>[1],
  ) {
    this.invoker = anInvoker(server.origin, { clock: this.clock, ...options });
    server.script = (response, call) => (isBatch(call) ? this.onBatch(response, JSON.parse(call.body)) : this.onSingle(response, call));
  }

  static async start(options: Parameters<typeof anInvoker>[1] = {}): Promise<BatchingServer> {
    const started = new BatchingServer(await ScriptedServer.start(), options);
    await started.call('offer', { op: 'cancel' });
    started.server.calls.length = 0;
    return started;
  }

  /** The gids of each batch that has arrived. */
  get batches(): string[][] {
    return this.server.calls.filter(isBatch).map(({ body }) => (JSON.parse(body) as BatchedCall[]).map(({ gid }) => gid));
  }

  /** The message ids of the single calls that have arrived, sorted. */
  get singles(): string[] {
    return this.server.calls.flatMap((call) => (isBatch(call) ? [] : [String(call.headers['webhook-id'])])).sort();
  }

  async call(gid: string, of: Partial<BranchCall> = {}, maySend: () => boolean = always) {
    return outcomeIn(await this.invoker.invoke(aCall({ gid, ...of }), maySend));
  }

  /** Makes one call for each letter, all in the same turn. */
  calls(gids: string, of: Partial<BranchCall> = {}, maySend: () => boolean = always) {
    return Promise.all([...gids].map((gid) => this.call(gid, of, maySend)));
  }

  async stop(): Promise<void> {
    await this.invoker.close(0);
    await this.server.stop();
  }
}
