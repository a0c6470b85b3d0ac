/** The client by which the commands talk to a running coordinator: its address, its key, and errors as text for the user. */
import { randomUUID } from 'node:crypto';
import { setTimeout } from 'node:timers/promises';
import { readTextFile, UndecodableFileError, unknownVariables, withoutQuotes } from '@assent/runtime/environment';
import { type Terminal, UsageError } from '../command.js';
import { cleaned, safeJson } from '../table.js';
import { codeOf, exchange, type HttpRequest } from './exchange.js';

const DEFAULT_URL = 'http://localhost:4100';
const TIMEOUT_MS = 60_000;
/** Maximum attempts for a retryable request while the coordinator is overloaded or restarting. */
const ATTEMPTS = 3;
const PAUSE_MS = 1_000;
const MAX_PAUSE_MS = 10_000;

/** Options of all commands that use the REST API. */
export interface RestOptions {
  readonly url?: string;
  readonly json?: true;
}

export interface Answer {
  /** The parsed response for text output. Every string in it has been reduced to one line of visible characters. */
  readonly body: unknown;
  /** The response for `--json`: as the coordinator sent it, with hidden characters escaped. */
  readonly json: string;
  readonly etag: string | null;
}

type Query = Readonly<Record<string, string | undefined>>;

export class CoordinatorApi {
  private constructor(
    readonly url: string,
    private readonly key: string | null,
  ) {}

  /** Takes the address from `--url` or `ASSENT_URL`, and the key from `ASSENT_KEY` or `.assent/key`. Throws `UsageError`. */
  static async of({ environment }: Terminal, { url }: RestOptions): Promise<CoordinatorApi> {
    await refuseUnknownVariables(environment);
    const local = environment.ASSENT_TLS_CERT_FILE ? DEFAULT_URL.replace('http', 'https') : DEFAULT_URL;
    const text = url ?? (withoutQuotes(environment.ASSENT_URL ?? '') || local);
    if (!isBaseUrl(text)) {
      const { quoted } = await import('../../configuration/index.js');
      throw new UsageError(`${quoted(text)} is not the URL of a coordinator, such as ${DEFAULT_URL}.`);
    }
    return new CoordinatorApi(text.replace(/\/+$/, ''), await keyOf(environment));
  }

  /** Sends a GET request. On failure, throws an error whose message says what is wrong and what to do. */
  get(path: string, query: Query = {}): Promise<Answer> {
    return this.repeat(() => this.send(path + searchOf(query), { method: 'GET' }));
  }

  /** Sends a POST request. Throws the same errors as `get`. */
  post(path: string, body: object): Promise<Answer> {
    return this.send(path, posting(body, {}));
  }

  /** Like `post`, but with an `Idempotency-Key`, so the request is retried after a lost response and takes effect only once. */
  postOnce(path: string, body: object, headers: Readonly<Record<string, string>> = {}): Promise<Answer> {
    const request = posting(body, { ...headers, 'idempotency-key': randomUUID() });
    let attempts = 0;
    const send = () => {
      attempts += 1;
      return this.send(path, request);
    };
    return this.repeat(send).catch((error: Error) => {
      if (attempts > 1) error.message += '\nAn earlier attempt may have taken effect, so check that before you repeat the command.';
      throw error;
    });
  }

  private async repeat(send: () => Promise<Answer>): Promise<Answer> {
    for (let attempt = 1; ; attempt += 1) {
      try {
        return await send();
      } catch (error) {
        if (!(error instanceof TemporaryError) || attempt === ATTEMPTS) throw error;
        await setTimeout(Math.min(error.retryAfterMs, MAX_PAUSE_MS));
      }
    }
  }

  private async send(path: string, request: HttpRequest): Promise<Answer> {
    const headers = { ...request.headers, ...(this.key === null ? {} : { authorization: `Bearer ${this.key}` }) };
    const response = await exchange(this.url + path, { ...request, headers }, TIMEOUT_MS).catch(this.unreachable);
    const { text } = response;
    const body = cleaned(parsed(text));
    // A server that is not a coordinator can also respond with 200, for example with an HTML page.
    if (response.isSuccess && body !== null) return { body, json: safeJson(text), etag: response.headers.etag ?? null };
    const problem = await describeProblem(body, response.status, this.url);
    if (response.status !== 503 && response.status !== 429) throw new Error(problem);
    throw new TemporaryError(problem, Number(response.headers['retry-after'] ?? 1) * 1_000);
  }

  private readonly unreachable = (cause: unknown): never => {
    const code = codeOf(cause);
    if (code === 'ECONNRESET' || code === 'EPIPE') {
      const hint = this.url.startsWith('http:') ? ' If the coordinator serves TLS, use an https:// URL.' : '';
      throw new TemporaryError(`${this.url} closed the connection. Try again.${hint}`, PAUSE_MS);
    }
    if (/CERT|UNABLE_TO_VERIFY/.test(code)) {
      const remedy = 'Use a host name that it lists, and set NODE_EXTRA_CA_CERTS to the file of a private authority.';
      throw new Error(`The certificate of ${this.url} is not accepted (${code}). ${remedy}`, { cause });
    }
    throw new Error(`${this.url} does not respond (${code}). Start a coordinator, or name the address of one with --url or ASSENT_URL.`, {
      cause,
    });
  };
}

/** The coordinator is overloaded or restarts, so the same request may succeed soon. */
class TemporaryError extends Error {
  override readonly name = 'TemporaryError';

  constructor(
    message: string,
    readonly retryAfterMs: number,
  ) {
    super(message);
  }
}

export function isBaseUrl(text: string): boolean {
  return /^https?:\/\/[^/?#@]+(?:\/[^?#]*)?$/i.test(text) && URL.canParse(text);
}

export function searchOf(query: Query): string {
  const given = Object.entries(query).filter((entry): entry is [string, string] => entry[1] !== undefined);
  return given.length === 0 ? '' : `?${new URLSearchParams(given).toString()}`;
}

export function posting(body: object, headers: Readonly<Record<string, string>>): HttpRequest {
  return { method: 'POST', body: JSON.stringify(body), headers: { ...headers, 'content-type': 'application/json' } };
}

export function parsed(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return null;
  }
}

const OWN_VARIABLES = ['ASSENT_URL', 'ASSENT_KEY', 'ASSENT_OPERATOR_KEY', 'ASSENT_PUBLISHER_KEY'];

/** Throws `ConfigurationError` if an environment variable looks like a misspelling of one that the command has to `read`. */
export async function refuseUnknownVariables(environment: Terminal['environment'], read = OWN_VARIABLES): Promise<void> {
  // Only a similar name needs the list of the coordinator's variables, which is slow to load.
  if (unknownVariables(environment, { prefix: 'ASSENT', read }).misspelled.length === 0) return;
  const { ConfigurationError } = await import('@assent/runtime/configuration');
  const { unknownVariablesIn } = await import('../../configuration/index.js');
  const problems = unknownVariablesIn(environment);
  if (problems.length > 0) throw new ConfigurationError(problems);
}

export const KEY_FILE = '.assent/key';

async function readKeyFile(): Promise<string> {
  try {
    return await readTextFile(KEY_FILE);
  } catch (error) {
    if (error instanceof UndecodableFileError) throw new UsageError(`${KEY_FILE} cannot be decoded. ${error.message}.`);
    return '';
  }
}

/** The API key or token of the user; `null` if there is none, because access control can be off. Throws `UsageError`. */
export async function keyOf({ ASSENT_KEY: given = '' }: Terminal['environment']): Promise<string | null> {
  const fromVariable = withoutQuotes(given);
  const text = fromVariable || withoutQuotes(await readKeyFile());
  if (text === '') return null;
  // The file may hold the whole header, for `curl -H @.assent/key`.
  const key = text.replace(/^(?:authorization: *bearer|x-api-key:) +/i, '');
  if (/^[\x21-\x7e]+$/.test(key)) return key;
  throw new UsageError(`${fromVariable === '' ? KEY_FILE : 'ASSENT_KEY'} is not an API key (assent_...) or a token.`);
}

/** Advice for command-line users, for errors whose advice in the catalogue is meant for programmers. */
const advice: Readonly<Record<string, string>> = {
  unauthenticated: 'Set ASSENT_KEY to an API key or a token, or write it to .assent/key.',
  not_found: 'Check the gid, also upper and lower case. "assent list --find ..." finds it by its beginning, or by the business key.',
  invalid_gid: 'If this is a business key, or a gid of dtm such as order/7, "assent list --find ..." finds the transaction and its gid.',
  version_differs: 'Look at it again with "assent show", then repeat the command.',
  not_sealed: 'Repeat the command when the participant is reachable, or add --force if you know that no call can arrive any more.',
  had_run: 'Resolve the branch accordingly, or correct the data first and add --force.',
};

/** What is wrong, and what to do. `body`: the response, whose texts are safe to print. */
async function describeProblem(body: unknown, status: number, url: string): Promise<string> {
  const { code, title, detail } = (body ?? {}) as Readonly<Record<string, unknown>>;
  if (typeof code !== 'string' || typeof title !== 'string' || typeof detail !== 'string')
    return `${url} answered ${status}, but not as a coordinator does. Check --url and ASSENT_URL.`;
  return [`${title} (${code})`, detail, advice[code] ?? (await helpOn(code))].filter((line) => line !== '').join('\n');
}

/** The advice in the catalogue of errors. The errors of single features come last, because they load the whole coordinator. */
async function helpOn(code: string): Promise<string> {
  const { errorDefinitionOf, isErrorCode } = await import('../../rest/errors.js');
  const ofFeatures = async () => (await import('../../features.js')).featureErrors.find((one) => one.code === code);
  const error = isErrorCode(code) ? errorDefinitionOf(code) : await ofFeatures();
  return error?.help.replaceAll('`', '') ?? '';
}
