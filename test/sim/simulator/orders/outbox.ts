/** The outbox of a service: a transaction begins if and only if the local transaction commits that asked for it. */
import type { BeginRequest } from '@assent/engine';
import type { Api } from '../initiator/index.js';
import type { SimRandom } from '../kernel/index.js';
import type { LocalDatabase, LocalTransaction } from '../participant/local-database.js';
import type { Findings, Promises } from '../truth/index.js';

interface Message {
  readonly request: BeginRequest;
  readonly isSent: boolean;
}

const PREFIX = 'outbox ';
const LOOK_EVERY_MS = [20, 300] as const;
const BEGIN_TIMES = 3;

/** False if the outbox has a transaction with this gid. */
export function beginWith(tx: LocalTransaction, request: BeginRequest): boolean {
  const key = `${PREFIX}${request.gid}`;
  if (tx.find(key) !== undefined) return false;
  tx.put(key, { request, isSent: false } satisfies Message);
  return true;
}

export function hasBegun(tx: LocalTransaction, gid: string): boolean {
  return tx.find(`${PREFIX}${gid}`) !== undefined;
}

export interface RelayContext {
  readonly api: Api;
  readonly random: SimRandom;
  readonly promises: Promises;
  readonly findings: Findings;
}

/** Sends the messages of one service until the coordinator has accepted them. */
export class Relay {
  constructor(
    private readonly database: LocalDatabase,
    private readonly context: RelayContext,
  ) {}

  get isIdle(): boolean {
    return this.waiting().length === 0;
  }

  async run(): Promise<never> {
    const { api, random } = this.context;
    for (;;) {
      await Promise.all(this.waiting().map((message) => this.send(message)));
      await api.pause(random.between(...LOOK_EVERY_MS));
    }
  }

  /** Sends everything that was sent before once more. */
  sendAgain(): void {
    for (const { request } of this.messages()) this.keep({ request, isSent: false });
  }

  private waiting(): readonly Message[] {
    return this.messages().filter(({ isSent }) => !isSent);
  }

  private messages(): readonly Message[] {
    return [...this.database.tables].filter(([key]) => key.startsWith(PREFIX)).map(([, row]) => row as Message);
  }

  private keep(message: Message): void {
    this.database.tables.set(`${PREFIX}${message.request.gid}`, message);
  }

  private async send({ request }: Message): Promise<void> {
    const { api, promises, findings } = this.context;
    const { gid, contentHash } = request;
    const reply = await api.persist(
      {
        name: `${gid} begin`,
        ask: (engine) => engine.begin(request),
        onAnswer: ({ view }) => promises.begun(gid, contentHash, view),
      },
      BEGIN_TIMES,
    );
    if (reply.kind === 'refused' && reply.code === 'gid_conflict') findings.add('I', gid, 'it was begun again with other content');
    if (reply.kind === 'answered') this.keep({ request, isSent: true });
  }
}
