/** A coordinator for clients of dtm with a scripted participant, and requests as such clients send them. */
import type { ServerResponse } from 'node:http';
import { answer, type ReceivedCall, type Script, ScriptedServer } from '../../../libs/transport/test/scripted-server.js';
import { startCoordinator, type TestCoordinator, type TestFolder, testFolder } from '../../e2e/support/coordinators.js';
import { until } from '../../support/until.js';

export interface WireAnswer {
  readonly status: number;
  // The shape is what the tests are about.
  readonly body: Readonly<Record<string, unknown>> & { readonly transaction?: Readonly<Record<string, unknown>> | null };
}

export const SUCCESS: WireAnswer = { status: 200, body: { dtm_result: 'SUCCESS' } };

/** A call in the words of dtm. */
export interface BranchCalled {
  readonly path: string;
  readonly gid: string;
  readonly branch: string;
  readonly op: string;
  readonly body: string;
}

export class Wire {
  private constructor(
    private readonly folder: TestFolder,
    private readonly environment: Readonly<Record<string, string>>,
    readonly participant: ScriptedServer,
    public coordinator: TestCoordinator,
  ) {}

  static async start(environment: Readonly<Record<string, string>> = {}): Promise<Wire> {
    const folder = testFolder();
    const participant = await ScriptedServer.start();
    const all = { ASSENT_DTM_PORT: '0', ASSENT_DTM_ORIGINS: participant.origin, ...environment };
    return new Wire(folder, all, participant, await startCoordinator(folder, all));
  }

  async restart(): Promise<void> {
    await this.coordinator.stop();
    this.coordinator = await startCoordinator(this.folder, this.environment);
  }

  async stop(): Promise<void> {
    await this.coordinator.stop();
    await this.participant.stop();
    this.folder.remove();
  }

  /** The URL that clients are given. */
  get url(): string {
    return `${this.coordinator.coordinator.dtmUrl}/api/dtmsvr`;
  }

  async post(path: string, body: unknown, headers: Readonly<Record<string, string>> = {}): Promise<WireAnswer> {
    return this.send(path, { method: 'POST', headers, body: typeof body === 'string' ? body : JSON.stringify(body) });
  }

  async get(path: string, headers: Readonly<Record<string, string>> = {}): Promise<WireAnswer> {
    return this.send(path, { headers });
  }

  async send(path: string, request: RequestInit): Promise<WireAnswer> {
    const answered = await fetch(`${this.url}/${path}`, request);
    return { status: answered.status, body: (await answered.json()) as WireAnswer['body'] };
  }

  /** The calls that the participant has received since `forget`. */
  get calls(): readonly BranchCalled[] {
    return this.participant.calls.map(calledBy);
  }

  forget(): void {
    this.participant.calls.length = 0;
    this.participant.script = answer(200);
  }

  /** Answers calls by the last part of their paths; others succeed. */
  script(answers: Readonly<Record<string, Script>>): void {
    this.participant.script = (response: ServerResponse, call: ReceivedCall) => {
      const { path } = calledBy(call);
      (answers[path] ?? answer(200))(response, call);
    };
  }

  /** A saga whose steps call these paths, and `undo-PATH` to compensate. */
  saga(gid: string, ...paths: readonly string[]) {
    const at = (path: string) => `${this.participant.origin}/${path}`;
    return {
      gid,
      trans_type: 'saga',
      steps: paths.map((path) => ({ action: at(path), compensate: at(`undo-${path}`) })),
      payloads: paths.map((path) => JSON.stringify({ path })),
    };
  }

  async statusOf(gid: string): Promise<unknown> {
    return (await this.get(`query?gid=${encodeURIComponent(gid)}`)).body.transaction?.status;
  }

  async untilStatus(gid: string, status: string): Promise<void> {
    await until(`${gid} is ${status}`, async () => (await this.statusOf(gid)) === status);
  }
}

function calledBy({ path, body }: ReceivedCall): BranchCalled {
  const url = new URL(path, 'http://participant');
  const about = (name: string) => url.searchParams.get(name) ?? '';
  return { path: url.pathname.slice(1), gid: about('gid'), branch: about('branch_id'), op: about('op'), body };
}
