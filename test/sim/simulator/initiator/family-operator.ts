/** A simulated operator who acts on a saga while it starts its children: pauses and resumes it, or acts on it with `children`. */
import type { ActionResult, ActionSpec, Engine } from '@assent/engine';
import type { AttendantContext } from './attendant.js';
import { newActionId, untilDone } from './until-done.js';

const COMES_AFTER_MS = [10, 300] as const;
const PAUSED_FOR_MS = [100, 1_500] as const;
/** A pause whose request got no response can reach a child after the resume. The operator looks again after this time. */
const LOOKS_AGAIN_MS = 15_000;

export class FamilyOperator {
  private requests = 0;

  constructor(
    private readonly gid: string,
    private readonly context: Pick<AttendantContext, 'api' | 'random' | 'promises' | 'nowMs'>,
  ) {}

  async run(): Promise<void> {
    const { api, random, promises } = this.context;
    const { families } = promises;
    await api.pause(random.between(...COMES_AFTER_MS));
    const kind = random.pick(['pause', 'pause', 'pause', 'abort', 'wake', 'retry'] as const);
    if (kind === 'abort') return this.ask({ kind, code: 'stop', message: '', children: true }, () => families.aborted(this.gid));
    if (kind === 'wake') return this.ask({ kind, sleep: null, children: true });
    if (kind === 'retry') {
      promises.renews(this.gid);
      return this.ask({ kind, branch: null });
    }
    let isPaused = false;
    await this.ask({ kind }, () => {
      isPaused = true;
      families.paused(this.gid);
    });
    await api.pause(random.between(...PAUSED_FOR_MS));
    if (isPaused) families.paused(this.gid);
    await this.ask({ kind: 'resume' }, () => this.requests === 2 && families.resumed(this.gid));
    if (this.requests === 2) return;
    await api.pause(LOOKS_AGAIN_MS);
    await this.ask({ kind: 'resume' });
  }

  private async ask(spec: ActionSpec, onDone?: () => unknown): Promise<void> {
    const { api, random, nowMs } = this.context;
    const action = { id: newActionId(random, nowMs()), spec, by: 'operator', reason: 'the whole order', ifVersion: null, metadata: {} };
    const ask = (engine: Engine) => {
      this.requests += 1;
      return engine.runAction(this.gid, action);
    };
    const reply = await untilDone<ActionResult>(api, random, { name: `${this.gid} ${spec.kind}`, ask, onAnswer: () => undefined });
    if (reply.kind === 'answered' && reply.value.kind === 'done') onDone?.();
  }
}
