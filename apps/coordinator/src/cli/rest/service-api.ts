/**
 * The client by which `assent dead-letters` talks to a service's operator routes. It sends only `ASSENT_OPERATOR_KEY`, so that a service
 * never sees the user's key for the coordinator.
 */
import { withoutQuotes } from '@assent/runtime/environment';
import { type Terminal, UsageError } from '../command.js';
import { cleaned, safeJson } from '../table.js';
import { type Answer, codeOf, isBaseUrl, parsed, posting, refuseUnknownVariables, searchOf } from './api.js';

const READ_TIMEOUT_MS = 30_000;
/** One request can run a thousand handlers. After five minutes, `fetch` gives up by itself. */
const CHANGE_TIMEOUT_MS = 280_000;

export interface ServiceOptions {
  readonly service: string;
  readonly json?: true;
}

/** Advice for command-line users, for errors whose details are meant for callers of the routes. */
const advice: ReadonlyMap<string, string> = new Map([
  ['operator_key_needed', 'Set ASSENT_OPERATOR_KEY to the operatorKey of this service. API keys and signing keys are not accepted.'],
  ['operator_only', 'Configure an operatorKey for the event consumers of this service, and set ASSENT_OPERATOR_KEY to it.'],
]);

/** The errors after which a request has certainly not reached the service. */
const NOT_SENT = ['ECONNREFUSED', 'ENOTFOUND', 'EAI_AGAIN', 'EHOSTUNREACH', 'UND_ERR_CONNECT_TIMEOUT'];

export class DeadLetterApi {
  private constructor(
    private readonly url: string,
    private readonly key: string,
  ) {}

  /** Throws `UsageError` for an invalid address or key, without repeating either, because both may contain a secret. */
  static async of({ environment }: Terminal, { service }: ServiceOptions): Promise<DeadLetterApi> {
    await refuseUnknownVariables(environment);
    if (!isBaseUrl(service)) throw new UsageError('--service must be the URL of a service, such as http://warehouse:3000.');
    const key = withoutQuotes(environment.ASSENT_OPERATOR_KEY ?? '');
    if (!/^[\x20-\x7e]*$/.test(key)) throw new UsageError('ASSENT_OPERATOR_KEY may contain only visible ASCII characters.');
    return new DeadLetterApi(service.replace(/\/+$/, ''), key);
  }

  /** `field` names a field that the response must have, because another server may also respond with 200. */
  get(path: string, field: string, query: Parameters<typeof searchOf>[0] = {}): Promise<Answer> {
    return this.send(path + searchOf(query), field, { method: 'GET', signal: AbortSignal.timeout(READ_TIMEOUT_MS) });
  }

  post(path: string, field: string, body: object): Promise<Answer> {
    return this.send(path, field, { ...posting(body, {}), signal: AbortSignal.timeout(CHANGE_TIMEOUT_MS) });
  }

  private async send(path: string, field: string, request: RequestInit): Promise<Answer> {
    const headers = { ...request.headers, ...(this.key === '' ? {} : { authorization: `Bearer ${this.key}` }) };
    const unreachable = (cause: unknown): never => {
      const code = codeOf(cause);
      const mayHaveRun = request.method === 'POST' && !NOT_SENT.includes(code);
      const next = mayHaveRun ? 'The change may have been made, so look at the list again.' : 'Check --service, or name another instance.';
      throw new Error(`${this.url} does not respond (${code}). ${next}`, { cause });
    };
    const response = await fetch(`${this.url}/assent/dead-letters${path}`, { ...request, headers, redirect: 'manual' }).catch(unreachable);
    const text = await response.text().catch(unreachable);
    const body = Object(cleaned(parsed(text))) as Readonly<Record<string, unknown>>;
    if (response.ok && field in body) return { body, json: safeJson(text), etag: null };
    throw new Error(this.describeProblem(body, response.status, path));
  }

  private describeProblem({ code, title, detail }: Readonly<Record<string, unknown>>, status: number, path: string): string {
    if (typeof code === 'string' && typeof title === 'string' && typeof detail === 'string')
      return `${title} (${code})\n${advice.get(code) ?? detail}`;
    if (status >= 500) return `${this.url} answered ${status}. The log of the service says why.`;
    if (status === 404 && path.endsWith('/skip'))
      return `${this.url} cannot skip events. Check --service; a service with an older library holds no events.`;
    return `${this.url} answered ${status}, but not as a service that consumes events does. Check --service, and include the prefix of its routes.`;
  }
}
