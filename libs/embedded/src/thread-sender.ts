/** Posts the messages of one turn of the event loop to another thread as one array, because each post wakes that thread. */
// This is not the global, which a test may replace with a fake timer.
import { setImmediate } from 'node:timers';

/** What arrives at the other thread: one message, or several in their order. */
export type Posted<Message> = Message | Message[];

export function messagesIn<Message>(posted: Posted<Message>): readonly Message[] {
  return Array.isArray(posted) ? posted : [posted];
}

export class ThreadSender<Message> {
  private waiting: Message[] = [];

  /** `isBusy` tells whether other requests or calls are in progress. If none is, a message has nothing to wait for. */
  constructor(
    private readonly port: { postMessage(posted: Posted<Message>): void },
    private readonly isBusy: () => boolean,
  ) {}

  /** Posts a message at once, after those that are waiting. */
  post(message: Message): void {
    this.flush();
    this.port.postMessage(message);
  }

  /** Posts a message by the end of this turn. */
  postSoon(message: Message): void {
    if (this.waiting.length === 0 && !this.isBusy()) this.port.postMessage(message);
    else if (this.waiting.push(message) === 1) setImmediate(this.flush);
  }

  readonly flush = (): void => {
    const { waiting } = this;
    if (waiting.length === 0) return;
    this.waiting = [];
    this.port.postMessage(waiting);
  };
}
