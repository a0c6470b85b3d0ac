/**
 * Implements `assent dead-letters republish`, which asks a publisher for the events that a service's held keys are missing. An event that
 * arrives can reveal an earlier loss, so it repeats until nothing changes.
 */
import { setTimeout as pause } from 'node:timers/promises';
import type { Terminal } from '../command.js';
import { type Letter, nameOf } from './dead-letters.js';
import { ServiceApi, ServiceError, type ServiceOptions } from './service-api.js';

export type RepublishOptions = ServiceOptions & { readonly publisher: string };

/** The first held letter of a key. */
interface Hold extends Required<Pick<Letter, 'consumer' | 'id' | 'awaits'>> {
  readonly key: unknown;
  /** The awaited event, if it is a dead letter instead of missing. */
  readonly failed: Pick<Letter, 'consumer' | 'id'> | undefined;
}

/** What the publisher has done about an event. A `queued` one was already waiting in its outbox. */
type Answer = 'republished' | 'queued' | 'gone';

const LOOK_EVERY_MS = 500;
/** How long an event may take to arrive. Another instance of the publisher may have to wait ten seconds for the lease. */
const ARRIVAL_MS = 20_000;
const LONGEST_RUN_MS = 600_000;

export async function republish(terminal: Terminal, options: RepublishOptions): Promise<void> {
  const service = await ServiceApi.of(terminal, options);
  const outbox = await ServiceApi.ofPublisher(terminal, options.publisher);
  const answers = new Map<string, Answer>();
  const held = await repair(service, async (id) => {
    const answer = answers.get(id) ?? (await askFor(outbox, id));
    if (answer === 'republished' && !answers.has(id) && !options.json) terminal.print(`Republished ${id}.`);
    answers.set(id, answer);
    return answer;
  });
  const republished = [...answers.keys()].filter((id) => answers.get(id) === 'republished');
  if (options.json) terminal.print(JSON.stringify({ republished, held }));
  else if (held.length === 0) terminal.print('No event is missing any more.');
  for (const hold of held) terminal.complain(adviceOn(hold, answers.get(hold.awaits.id), options));
  if (held.length > 0) throw new Error('Some events are still held.');
}

/** Returns the holds that are left. It ignores the keys that are held only later, because under traffic there are always some. */
async function repair(service: ServiceApi, ask: (id: string) => Promise<Answer>): Promise<readonly Hold[]> {
  let holds = await holdsIn(service);
  const keys = new Set(holds.map(({ key }) => key));
  const startedAtMs = performance.now();
  let changedAtMs = startedAtMs;
  while (holds.length > 0 && performance.now() - startedAtMs < LONGEST_RUN_MS) {
    const askedAtMs = performance.now();
    let isAnyComing = false;
    for (const { awaits, failed } of holds) if (failed === undefined && (await ask(awaits.id)) !== 'gone') isAnyComing = true;
    // A second look also tells a missing event from one that has just been handled.
    await pause(LOOK_EVERY_MS);
    const before = JSON.stringify(holds);
    holds = (await holdsIn(service)).filter(({ key }) => keys.has(key));
    if (JSON.stringify(holds) !== before) changedAtMs = performance.now();
    else if (!isAnyComing || askedAtMs - changedAtMs > ARRIVAL_MS) break;
  }
  return holds;
}

/** Leaves out the keys that continue by themselves. */
async function holdsIn(service: ServiceApi): Promise<Hold[]> {
  const letters = new Map<string, Pick<Letter, 'consumer' | 'id' | 'awaits' | 'dueAt'> & Pick<Hold, 'key'>>();
  let after: string | undefined;
  do {
    const page = (await service.get('', 'letters', { limit: '500', after })).body as { letters: Letter[]; next: string | null };
    for (const { consumer, id, awaits, dueAt, event } of page.letters) {
      const { key } = Object(event) as Pick<Hold, 'key'>;
      // An event that arrived without a handler stands in for that of any consumer.
      letters.set(consumer.endsWith('.unhandled') ? id : nameOf({ consumer, id }), { consumer, id, awaits, dueAt, key });
    }
    after = page.next ?? undefined;
  } while (after !== undefined);
  return [...letters.values()].flatMap(({ consumer, id, key, awaits, dueAt }) => {
    if (awaits === undefined || dueAt !== undefined) return [];
    const stored = letters.get(nameOf(awaits)) ?? letters.get(awaits.id);
    if (stored?.awaits !== undefined || stored?.dueAt !== undefined) return [];
    return { consumer, id, key, awaits, failed: stored && { consumer: stored.consumer, id: stored.id } };
  });
}

async function askFor(outbox: ServiceApi, eventId: string): Promise<Answer> {
  const [topic = '', id = ''] = eventId.split(':').slice(1);
  // A URL drops such segments, so that the request would republish all failed messages.
  if ([topic, id].some((segment) => /^\.{0,2}$/.test(segment))) return 'gone';
  try {
    await outbox.post(`/${encodeURIComponent(topic)}/${encodeURIComponent(id)}/republish`, 'state', {});
    return 'republished';
  } catch (error) {
    if (!(error instanceof ServiceError)) throw error;
    if (error.problem === 'message_unknown') return 'gone';
    if (error.problem === 'not_republishable') return error.message.includes('discarded') ? 'gone' : 'queued';
    throw error;
  }
}

function adviceOn(hold: Hold, answer: Answer | undefined, { service }: ServiceOptions): string {
  const { awaits, failed } = hold;
  const [publisher] = awaits.id.split(':');
  if (failed !== undefined)
    return `${awaits.id} is a dead letter. Repair its cause, and run:\n  assent dead-letters replay ${failed.consumer} --all --service ${service}`;
  if (answer !== 'gone')
    return `${awaits.id} has not arrived yet. Check that --publisher is ${publisher}, look at its outbox and the broker, and repeat the command.`;
  return (
    `${awaits.id} is not in this outbox. If --publisher is ${publisher}, the event has been purged or discarded. To continue without it, run:\n` +
    `  assent dead-letters skip ${nameOf(hold)} --reason lost --service ${service}`
  );
}
