/** What the bindings give a service for declared movements and grouped handlers, whose calls share local transactions. */
import type { MessageId } from '@assent/protocol/wire';
import type { Barrier, BarrierAnswer, BarrierCall } from '../../core/barrier/index.js';
import { Groups, type MovementDeclarations, MovementMetrics, Mover, type MovingCall } from '../../features/movements/index.js';
import type { PlannedMoves } from '../contract/declarations.js';
import { fittingValue, type NextPayload } from '../contract/payload.js';
import { needsSql } from '../no-database.js';
import type { Storage } from '../ports.js';
import type { ParticipantSettings } from '../settings.js';
import type { GroupedParts } from './grouped-calls.js';

/** What a service without SQL has of a `Mover`. */
export type Movements<Tx> = Pick<Mover<Tx>, 'open' | 'make'>;

export function movementsOn<Tx>(storage: Storage<Tx>, declared: MovementDeclarations): Movements<Tx> {
  if (storage.sql !== undefined) return new Mover(storage.sql, declared);
  return {
    async open() {
      if (declared.tables().length + declared.recorders().length > 0) throw needsSql(storage, 'A recorder of movements');
    },
    make: () => Promise.reject(needsSql(storage, 'A movement')),
  };
}

/** Handles a call with declared movements in a shared local transaction. Returns `null` if the call has to run in its own. */
export type Together = (
  call: BarrierCall,
  cause: MessageId & { readonly traceparent: string | undefined },
  planned: PlannedMoves,
  nextPayload: NextPayload,
) => Promise<BarrierAnswer | null>;

export class MovingCalls<Tx> {
  /** Absent without SQL. */
  readonly mover: Mover | undefined;
  readonly metrics: MovementMetrics;

  constructor(
    private readonly settings: ParticipantSettings,
    private readonly storage: Storage<Tx>,
    readonly movements: Pick<Movements<Tx>, 'open'>,
  ) {
    this.mover = movements instanceof Mover ? movements : undefined;
    const { name, now, retentionMs } = settings;
    const purgeLagMs = () => storage.records.purgeLagMs(now() - retentionMs);
    this.metrics = new MovementMetrics(name, () => this.mover?.locked.size ?? 0, purgeLagMs);
  }

  /** Returns the endpoint's parts, of which a service without SQL has none. */
  handlersOver(barrier: Barrier<Tx>): Pick<GroupedParts, 'groupsFor'> & { readonly together?: Together } {
    const { mover: movements, metrics } = this;
    const { sql } = this.storage;
    if (sql === undefined || movements === undefined) return {};
    const { retentionMs, now, failpoints } = this.settings;
    const grouping = { transactions: sql, movements, barrier, retentionMs, now, failpoints };
    return {
      together: togetherIn(new Groups(grouping, metrics), movements),
      groupsFor: (handler) => new Groups({ ...grouping, handler }, metrics),
    };
  }
}

function togetherIn(groups: Groups, movements: Mover): Together {
  return async (call, cause, planned, nextPayload) => {
    const plan = async () => {
      const payload = fittingValue(await nextPayload());
      return movements.callOf({ begunAt: new Date(call.begunAtMs), ...cause, payload }, planned(payload));
    };
    let moves: MovingCall;
    try {
      moves = await plan();
    } catch {
      // The call then runs on its own, and its handler reports the error.
      return null;
    }
    const unused = [moves.cause];
    const nextCause = async () => unused.pop() ?? (await plan()).cause;
    return groups.answer(call, { ...moves, nextCause }, cause.attempt);
  };
}
