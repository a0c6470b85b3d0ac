/**
 * A participant, in a process of its own, whose parent tells it how to behave, and which counts at its own door what the coordinator sends: how many calls
 * of each participant were in flight at one time. One process serves all names; the name is the first part of the contract in the path.
 */
import { createServer } from 'node:http';

/** What the parent says. */
export interface Behaviour {
  readonly delayMs: number;
  /** The functions of sagas as code want to sleep for so long; by default they return. */
  readonly sleepMs?: number;
}

/** What it tells when asked. */
export interface Traffic {
  /** By participant: since the last change of behaviour. */
  readonly maxInFlight: Readonly<Record<string, number>>;
  readonly calls: number;
}

let behaviour: Behaviour = { delayMs: 0 };
let maxInFlight: Record<string, number> = {};
let calls = 0;
const inFlight = new Map<string, number>();

function arrived(participant: string): void {
  const now = (inFlight.get(participant) ?? 0) + 1;
  inFlight.set(participant, now);
  maxInFlight[participant] = Math.max(maxInFlight[participant] ?? 0, now);
  calls += 1;
}

const server = createServer((request, response) => {
  const participant = /^\/assent\/([^./]+)/.exec(request.url as string)?.[1] ?? 'unknown';
  arrived(participant);
  const { delayMs, sleepMs } = behaviour;
  const answer = () => {
    inFlight.set(participant, (inFlight.get(participant) as number) - 1);
    if (sleepMs === undefined) response.writeHead(204).end();
    else response.writeHead(202, { 'content-type': 'application/json' }).end(JSON.stringify({ steps: { sleep: { sleepMs } } }));
  };
  request.resume().once('end', () => (delayMs === 0 ? answer() : setTimeout(answer, delayMs)));
});

process.on('message', (message: Behaviour | 'traffic') => {
  if (message === 'traffic') {
    process.send?.({ maxInFlight, calls } satisfies Traffic);
    return;
  }
  behaviour = message;
  maxInFlight = {};
  calls = 0;
  process.send?.('changed');
});
process.on('disconnect', () => process.exit(0));
server.keepAliveTimeout = 60_000;
server.listen(Number(process.argv[2]), '127.0.0.1', () => process.send?.('listening'));
