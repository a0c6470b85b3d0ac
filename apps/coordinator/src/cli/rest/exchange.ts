/** Sends one HTTP request of a command. `fetch` would compile an HTTP parser first, which takes longer than the rest of the command. */
import type { ClientRequest, IncomingHttpHeaders, IncomingMessage } from 'node:http';
import { text } from 'node:stream/consumers';

const CONNECT_TIMEOUT_MS = 10_000;
export const CONNECT_TIMEOUT = 'CONNECT_TIMEOUT';

export interface HttpRequest {
  readonly method: 'GET' | 'POST';
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: string;
}

interface HttpResponse {
  readonly status: number;
  readonly isSuccess: boolean;
  readonly headers: IncomingHttpHeaders;
  readonly text: string;
}

/** Reads the whole response, and follows no redirect. If there is no response, it throws an error whose cause `codeOf` names. */
export async function exchange(address: string, { method, headers, body }: HttpRequest, timeoutMs: number): Promise<HttpResponse> {
  const url = new URL(address);
  const { request } = await (url.protocol === 'https:' ? import('node:https') : import('node:http'));
  const signal = AbortSignal.timeout(timeoutMs);
  // Some gateways refuse a request without a user agent.
  const sent = request(url, { method, headers: { 'user-agent': 'assent', ...headers }, signal, timeout: CONNECT_TIMEOUT_MS });
  try {
    const response = await responseTo(sent.end(body));
    const status = response.statusCode ?? 0;
    return { status, isSuccess: status >= 200 && status < 300, headers: response.headers, text: await text(response) };
  } catch (cause) {
    throw signal.aborted ? new Error(`no response within ${timeoutMs / 1_000} s`, { cause }) : cause;
  }
}

function responseTo(request: ClientRequest): Promise<IncomingMessage> {
  return new Promise((resolve, reject) => {
    request.on('response', resolve).on('error', reject);
    request.on('timeout', () => {
      if (request.socket?.connecting) request.destroy(new Error(CONNECT_TIMEOUT));
    });
  });
}

export function codeOf(error: unknown): string {
  const { code, message } = error as NodeJS.ErrnoException;
  return code ?? message;
}
