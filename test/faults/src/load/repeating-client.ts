/** Requests that are repeated under the same idempotency key until their outcome is known. */
import { Agent, request } from 'undici';

export interface Answer {
  readonly status: number;
  readonly body: Readonly<Record<string, unknown>>;
}

type Method = 'GET' | 'POST' | 'PUT';

const decidedWithinMs = 600_000;
const betweenRepeatsMs = 200;
const answerWithinMs = 10_000;

/** 409 answers that only mean "not yet". */
const temporary: ReadonlySet<unknown> = new Set(['not_ready', 'ORDER_UNDECIDED']);

export class RepeatingClient {
  private readonly agent = new Agent({ connections: 1_000, headersTimeout: answerWithinMs, bodyTimeout: answerWithinMs });
  private repeated = 0;
  private readonly counted: Record<string, number> = {};

  /** Every request carries these `headers`. */
  constructor(private readonly headers: Readonly<Record<string, string>> = {}) {}

  get repeats(): number {
    return this.repeated;
  }

  /** Requests that were refused, by code. */
  get refusals(): Readonly<Record<string, number>> {
    return this.counted;
  }

  /** Returns the answer that decides the request: 200, 201 or 409. Throws after ten minutes, after `close`, or for any other answer. */
  post(url: string, key: string, body: object = {}): Promise<Answer> {
    return this.send('POST', url, key, body);
  }

  /** Like `post`, with any method. */
  async send(method: Method, url: string, key: string, body?: object): Promise<Answer> {
    const deadline = performance.now() + decidedWithinMs;
    for (;;) {
      const answer = await this.ask(method, url, key, body).catch(
        (error: unknown): Answer => ({ status: 503, body: { detail: String(error) } }),
      );
      const { status } = answer;
      if (status === 200 || status === 201) return answer;
      if (status === 409 && !temporary.has(answer.body.code)) {
        const code = String(answer.body.code);
        this.counted[code] = (this.counted[code] ?? 0) + 1;
        return answer;
      }
      const mayRepeat = status === 202 || status === 409 || status === 429 || status >= 500;
      if (!mayRepeat || this.agent.destroyed || performance.now() > deadline)
        throw new Error(`${url} (${key}) was answered ${status} ${JSON.stringify(answer.body)}`);
      this.repeated += 1;
      await new Promise((resolve) => setTimeout(resolve, betweenRepeatsMs));
    }
  }

  close(): Promise<void> {
    return this.agent.destroy();
  }

  private async ask(method: Method, url: string, key: string, body: object | undefined): Promise<Answer> {
    const headers = { ...this.headers, 'content-type': 'application/json', 'idempotency-key': key };
    const answer = await request(url, { method, headers, body: JSON.stringify(body), dispatcher: this.agent });
    return { status: answer.statusCode, body: (await answer.body.json()) as Answer['body'] };
  }
}
