/** Writes the response with which a run ends (docs/participant-protocol.md#sagas-as-code). */
import type { SagaAnswer } from './answer.js';
import { isSupported, type SagaCall, type SagaHistory } from './history.js';
import type { Selection } from './holds.js';
import type { Ledger } from './ledger.js';
import type { Methods } from './methods.js';
import type { Values } from './values.js';
import type { Waits } from './waits.js';

interface ResponseParts {
  readonly history: SagaHistory;
  readonly call: SagaCall;
  readonly ledger: Ledger;
  readonly values: Values;
  readonly waits: Waits;
  readonly methods: Methods;
}

/** The fields of a JSON object as JSON texts. Those that are `undefined` are left out. */
type Fields = Readonly<Record<string, string | number | undefined>>;

const listOf = (items: readonly unknown[]) => (items.length === 0 ? undefined : JSON.stringify(items));

export class Responses {
  /** The input to record, in the first run. */
  input: string | undefined;

  constructor(private readonly parts: ResponseParts) {}

  /** Requests new entries. With `none`, the coordinator calls again at once. */
  next({ ready, held }: Selection, wait: 'any' | 'none'): SagaAnswer {
    const steps = [...this.parts.values.members, ...ready.map(({ request }) => `"${request.id}":${request.text}`)];
    return this.answer(steps, wait, { held: listOf(held) });
  }

  continueWith(payload: string): SagaAnswer {
    return this.answer([], 'any', { end: `{"continueWith":${payload}}` });
  }

  /** Adds the last progress and the unread signals to a result or a rejection. */
  final(answer: SagaAnswer): SagaAnswer {
    const { history, ledger, waits } = this.parts;
    if (answer.kind === 'next' || !ledger.isOrdered) return answer;
    if (isSupported(history)) return this.answer([], 'any', { end: endOf(answer) });
    // An older coordinator learns of unread signals only from a response that precedes the final one.
    const reported = Object.keys(history.steps).filter((id) => history.steps[id]!.unread);
    return waits.unread.join() === reported.join() ? answer : this.answer([], 'none', {});
  }

  private answer(steps: readonly string[], wait: 'any' | 'none', newer: Fields): SagaAnswer {
    const { history, call, ledger, waits, methods } = this.parts;
    const fields: Fields = {
      steps: `{${steps.join()}}`,
      wait: ledger.isOrdered ? `"${wait}"` : undefined,
      input: this.input,
      progress: history.journal === undefined ? undefined : methods.progress,
      unread: ledger.isOrdered ? listOf(waits.unread) : undefined,
      ...(isSupported(history) && {
        rules: this.input === undefined ? undefined : history.rules,
        version: call.version,
        extend: ledger.extensions.size === 0 ? undefined : JSON.stringify(Object.fromEntries(ledger.extensions)),
        close: listOf(ledger.toClose),
        free: listOf(ledger.toFree),
        ...newer,
      }),
    };
    const members: string[] = [];
    for (const name of Object.keys(fields)) if (fields[name] !== undefined) members.push(`"${name}":${fields[name]}`);
    return { kind: 'next', members: members.join() };
  }
}

function endOf(answer: Exclude<SagaAnswer, { kind: 'next' }>): string {
  if (answer.kind === 'succeeded') return answer.result === null ? '{}' : `{"result":${answer.result}}`;
  const { code, message, step } = answer;
  return JSON.stringify({ rejected: { code, message, step } });
}
