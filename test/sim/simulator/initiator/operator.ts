/**
 * A simulated operator, who pauses a transaction and always resumes it later, or retries everything that waits. `promises` informs the
 * checks of the run before each action: no call may leave a paused transaction, and the attempts of a retried one are no longer counted.
 */
import type { ActionSpec, Engine } from '@assent/engine';
import type { AttendantContext } from './attendant.js';
import { newActionId, untilDone } from './until-done.js';

const LOOKS_AFTER_MS = [0, 2_500] as const;
const PAUSED_FOR_MS = [100, 3_000] as const;

export class Operator {
  constructor(
    private readonly gid: string,
    private readonly context: Pick<AttendantContext, 'api' | 'random' | 'promises' | 'nowMs'>,
  ) {}

  async run(): Promise<void> {
    const { api, random, promises } = this.context;
    await api.pause(random.between(...LOOKS_AFTER_MS));
    if (random.chance(0.4)) {
      promises.renews(this.gid);
      await this.ask({ kind: 'retry', branch: null });
      return;
    }
    promises.pauses(this.gid);
    await this.ask({ kind: 'pause' });
    await api.pause(random.between(...PAUSED_FOR_MS));
    await this.resume();
  }

  async resume(): Promise<void> {
    this.context.promises.resumes(this.gid);
    await this.ask({ kind: 'resume' });
  }

  private async ask(spec: ActionSpec): Promise<void> {
    const { api, random, nowMs } = this.context;
    const id = newActionId(random, nowMs());
    const action = { id, spec, by: 'operator', reason: 'looks after it', ifVersion: null, metadata: {} };
    const ask = (engine: Engine) => engine.runAction(this.gid, action);
    await untilDone(api, random, { name: `${this.gid} ${spec.kind}`, ask, onAnswer: () => undefined });
  }
}
