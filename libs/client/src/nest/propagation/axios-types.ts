/** The parts of axios 1.x that propagation uses, and how to recognize an instance. */
import { isHttpService } from '@assent/runtime/nest-internals';

export interface Redirect {
  readonly href: string;
  readonly headers: Record<string, unknown>;
}

export interface AxiosConfig {
  adapter?: unknown;
  readonly method: string;
  readonly data?: unknown;
  readonly headers: { get(name: string): unknown };
  readonly responseType?: string;
  readonly fetchOptions?: object;
  readonly beforeRedirect?: (next: Redirect, ...details: unknown[]) => void;
  readonly signal?: Partial<AbortSignal>;
  readonly cancelToken?: { subscribe(listener: () => void): void; unsubscribe(listener: () => void): void };
}

export interface AxiosResponse {
  readonly status: number;
  readonly headers: { get(name: string): string | undefined };
  data: unknown;
  config: AxiosConfig;
}

interface Interceptors<Value> {
  readonly handlers?: unknown;
  use(onValue: (value: Value) => Value, onError?: (error: unknown) => never, options?: { runWhen(config: AxiosConfig): boolean }): number;
  eject(id: number): void;
}

export interface Axios {
  readonly defaults: Record<string, unknown>;
  readonly interceptors: { readonly request: Interceptors<AxiosConfig>; readonly response: Interceptors<unknown> };
  create(): Axios;
  getUri(config: AxiosConfig): string;
  request(config: object): Promise<AxiosResponse>;
}

/** False for a mock, including the one that `jest.mock('axios')` derives from the real instance. */
export function isAxios(value: unknown): value is Axios {
  const { interceptors, create } = Object(value) as Partial<Axios>;
  return Array.isArray(interceptors?.request?.handlers) && create !== undefined && !('mock' in create);
}

/** Returns the instance behind a real `HttpService`. */
export function axiosOfService(provider: unknown): Axios | undefined {
  return isHttpService(provider) && isAxios(provider.axiosRef) ? provider.axiosRef : undefined;
}
