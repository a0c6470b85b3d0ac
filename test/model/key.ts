/**
 * The identity of a world: everything that the state machine's behaviour can depend on. Attempt numbers, texts and times are left out;
 * attempts count only if the policy limits them.
 */
import type { Transaction } from '@assent/protocol';
import type { Reloads } from './reloads.js';
import type { World } from './world.js';

type OpState = Transaction['branches'][number]['forward'];

export class Keys {
  readonly #states = new Map<Transaction, string>();
  /** A number for each description of a state keeps the millions of keys short. */
  readonly #numbers = new Map<string, string>();

  constructor(
    private readonly reloads: Reloads,
    private readonly attempts: 'run out' | 'never run out',
  ) {}

  of({ memory, durable, flushing, sites, stray, registered, local }: World): string {
    const parts = [
      this.#state(memory),
      this.#image(durable),
      distance(memory, durable),
      this.#image(flushing),
      distance(memory, flushing),
      sites.map(({ forward, end }) => forward[0]! + forward[2] + end[0]!).join(','),
      stray,
      registered,
      local,
    ];
    return parts.join('|');
  }

  /** The state that `load` returns for the image. */
  #image(tx: Transaction | null): string {
    return tx === null ? '' : this.#state(this.reloads.of(tx));
  }

  #state(tx: Transaction): string {
    const known = this.#states.get(tx);
    if (known !== undefined) return known;
    const opStates = tx.branches.map(
      ({ inHorizon, forward, end }) => `${inHorizon ? 'h' : ''}${this.#opState(forward)}/${this.#opState(end)}`,
    );
    const asked = tx.check ?? tx.next;
    const check = asked === null ? '' : this.#opState(asked);
    const { code, branches } = tx.definition;
    // Different answers of its function lead to different branches.
    const named =
      code === undefined ? '' : [...branches.map(({ id, after }) => `${id}<${after.join()}`), ...code.notes.map(({ id }) => id)].join(' ');
    const holders = branches.map(({ holdsTries }) => (holdsTries ? 't' : '')).join();
    const text = `${named}${holders}${journalOf(tx)}${tx.status}${tx.paused === null ? '' : '!'} ${opStates.join(' ')} ${check}`;
    const number = this.#numbers.get(text) ?? String(this.#numbers.size);
    this.#numbers.set(text, number);
    this.#states.set(tx, number);
    return number;
  }

  #opState({ state, sent, inFlight, attempts }: OpState): string {
    const by = state.kind === 'succeeded' && state.by === 'initiator' ? 'i' : '';
    return `${state.kind}${by}${sent === 'no' ? '' : '+'}${inFlight === null ? '' : '^'}${this.attempts === 'run out' ? attempts : ''}`;
  }
}

function journalOf({ journal, branches, next, definition }: Transaction): string {
  if (journal === null) return '';
  const entries = journal.ended.map(({ id, failed, signal }) => `${id}${failed?.code ?? ''}${signal ?? ''}`);
  const steps = branches.map(({ isUndone }, index) => `${definition.branches[index]!.namedAfter}${isUndone ? 'u' : ''}`);
  return [...entries, journal.seen, next?.inFlight ? journal.asked : '', journal.wait, ...steps, definition.code?.signals?.length].join();
}

function distance(memory: Transaction, other: Transaction | null): string {
  if (other === null) return '';
  if (memory.revision.urgentChanges !== other.revision.urgentChanges) return 'n';
  return memory.revision.changes === other.revision.changes ? '=' : 'l';
}
