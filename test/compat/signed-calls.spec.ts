/** Calls that coordinators of released builds have sent. Each folder is named after the commit of that build, and never changes. */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { SignatureVerifier } from '../../libs/participant/src/service/endpoint/signature.js';

interface Recorded {
  readonly key: string;
  readonly atMs: number;
  readonly calls: readonly { readonly url: string; readonly headers: Readonly<Record<string, string>>; readonly body: string }[];
}

const folders = readdirSync(__dirname).filter((name) => existsSync(join(__dirname, name, 'calls.json')));

describe.each(folders)('a participant accepts the calls of the build %s', (build) => {
  const { key, atMs, calls } = JSON.parse(readFileSync(join(__dirname, build, 'calls.json'), 'utf8')) as Recorded;
  beforeAll(() => jest.useFakeTimers({ now: atMs, doNotFake: ['nextTick', 'setImmediate'] }));
  afterAll(() => jest.useRealTimers());

  it.each(calls.map((call) => [call.url, call] as const))('%s', (url, { headers, body }) => {
    const { contract, op, begunAtMs } = new SignatureVerifier([key]).verify(headers, Buffer.from(body));
    expect([`/assent/${contract}/${op}`, begunAtMs]).toEqual([url, Number(headers['assent-begun'])]);
  });
});
