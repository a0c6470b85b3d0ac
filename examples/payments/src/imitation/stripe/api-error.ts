/** Stripe's error responses and ids. The client chooses an error's class by its HTTP status (`generateV1Error` in its Error.js). */
import { randomBytes } from 'node:crypto';

export class ApiError extends Error {
  constructor(
    readonly status: number,
    message: string,
    private readonly fields: { type: string; code?: string; param?: string },
  ) {
    super(message);
  }

  get concernsParameter(): boolean {
    return this.fields.param !== undefined;
  }

  get body(): object {
    return { error: { message: this.message, ...this.fields } };
  }
}

export function invalid(message: string, code?: string, param?: string): ApiError {
  return new ApiError(400, message, { type: 'invalid_request_error', code, param });
}

export function found<T>(objects: ReadonlyMap<string, T>, id: string): T {
  const object = objects.get(id);
  if (object === undefined) throw new ApiError(404, `No such object: '${id}'`, { type: 'invalid_request_error', code: 'resource_missing' });
  return object;
}

export function newId(prefix: string, digits = 24): string {
  return `${prefix}_${randomBytes(digits / 2).toString('hex')}`;
}
