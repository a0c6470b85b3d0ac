/** Sends calls to a participant under test. The calls are signed with the Standard Webhooks library. */
import { type ContractRef, contractNameOf } from '@assent/context';
import { beginId, formatMessageId, header } from '@assent/protocol';
import { Webhook } from 'standardwebhooks';

/** Describes one call to a branch. `attempt` defaults to 1, and `payload` defaults to `{}`. */
export interface BranchCallOptions<Contract extends ContractRef = string> {
  readonly gid: string;
  readonly branch: string;
  readonly contract: Contract;
  readonly op: string;
  readonly attempt?: number;
  readonly payload?: object;
}

/** A signed HTTP request that is ready to be sent. */
export interface SignedCall {
  readonly url: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: string;
}

/** The participant's response to a call. */
export interface BranchAnswer {
  readonly status: number;
  /** The parsed JSON body. It is `null` if the body is empty, and `undefined` if the body is not JSON. */
  readonly body: unknown;
  /** The raw response body. */
  readonly text: string;
}

/** The default call timeout, in milliseconds. It equals the longest timeout in the built-in policies. */
const TIMEOUT_MS = 30_000;

/**
 * Sends signed calls to a participant in the same way as the coordinator, so that a test can run operations in any order.
 *
 * @example
 * ```ts
 * const caller = new BranchCaller(await app.getUrl(), key);
 * const branch = { gid: 'g1', branch: 'room', contract: 'hotel.room', payload: { rooms: 2 } };
 * expect((await caller.call({ ...branch, op: 'try' })).status).toBe(204);
 * ```
 */
export class BranchCaller {
  private readonly webhook: Webhook;

  /** `baseUrl` is the URL of the participant, and `key` is its signing key in the form `whsec_<base64>`. */
  constructor(
    private readonly baseUrl: string,
    key: string,
  ) {
    this.webhook = new Webhook(key);
  }

  /** Signs and sends one call, and returns the response. Throws if there is no response. */
  call(options: BranchCallOptions<ContractRef>): Promise<BranchAnswer> {
    return this.send(this.sign(options));
  }

  /**
   * Signs a call without sending it, so that a test can modify it first. `at` is the timestamp of the signature, and `begunAt` is the time
   * at which the transaction started.
   */
  sign(options: BranchCallOptions<ContractRef>, at = new Date(), begunAt = at): SignedCall {
    const { gid, branch, op, attempt = 1, payload = {} } = options;
    const contract = contractNameOf(options.contract);
    const id = formatMessageId({ gid, branch, contract, op, attempt });
    const body = JSON.stringify(payload);
    const begun = String(begunAt.getTime());
    const headers = {
      'content-type': 'application/json',
      [header.timeoutMs]: String(TIMEOUT_MS),
      [header.begun]: begun,
      [header.begunSignature]: this.webhook.sign(beginId(id), at, begun),
      [header.id]: id,
      [header.timestamp]: String(Math.floor(at.getTime() / 1_000)),
      [header.signature]: this.webhook.sign(id, at, body),
    };
    return { url: `${this.baseUrl}/assent/${contract}/${op}`, headers, body };
  }

  /** Sends a signed call and returns the response, without following redirects. Throws if there is no response or `signal` aborts. */
  async send({ url, headers, body }: SignedCall, signal = AbortSignal.timeout(TIMEOUT_MS)): Promise<BranchAnswer> {
    const response = await fetch(url, { method: 'POST', headers, body, signal, redirect: 'manual' });
    const text = await response.text();
    return { status: response.status, body: jsonIn(text), text };
  }
}

function jsonIn(text: string): unknown {
  if (text.trim() === '') return null;
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}
