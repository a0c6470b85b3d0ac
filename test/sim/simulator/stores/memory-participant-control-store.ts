/** `ParticipantControlStore` over a `MemoryDatabase`. */
import type { ControlOrder, ParticipantControl, ParticipantControlStore } from '@assent/engine';
import type { MemoryDatabase } from '@assent/testing/memory';

export class MemoryParticipantControlStore implements ParticipantControlStore {
  constructor(private readonly database: Pick<MemoryDatabase, 'controls'>) {}

  async readControls(): Promise<readonly ParticipantControl[]> {
    return [...this.database.controls.values()];
  }

  async order({ kind, participant, by, reason, atMs }: ControlOrder): Promise<ParticipantControl> {
    const { controls } = this.database;
    const fresh: ParticipantControl = { name: participant, version: 0, pause: null, resets: 0, wakes: 0, wokenAtMs: 0 };
    const before = controls.get(participant) ?? fresh;
    const changed: Partial<ParticipantControl> = {
      pause: { pause: before.pause ?? { by, reason, atMs } },
      resume: { pause: null },
      reset: { resets: before.resets + 1 },
      wake: { wakes: before.wakes + 1, wokenAtMs: atMs },
    }[kind];
    const control = { ...before, ...changed, version: before.version + 1 };
    controls.set(participant, control);
    return control;
  }
}
