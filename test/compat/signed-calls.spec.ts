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

/** The only build that did not sign the start time of a transaction. */
const UNSIGNED = 'b8be670';

function recordingOf(build: string): Recorded {
  const recorded = JSON.parse(readFileSync(join(__dirname, build, 'calls.json'), 'utf8')) as Recorded;
  beforeAll(() => jest.useFakeTimers({ now: recorded.atMs, doNotFake: ['nextTick', 'setImmediate'] }));
  afterAll(() => jest.useRealTimers());
  return recorded;
}

describe.each(folders.filter((build) => build !== UNSIGNED))('a participant accepts the calls of the build %s', (build) => {
  const { key, calls } = recordingOf(build);

  it.each(calls.map((call) => [call.url, call] as const))('%s', (url, { headers, body }) => {
    const { contract, op, begunAtMs } = new SignatureVerifier([key]).verify(headers, Buffer.from(body));
    expect([`/assent/${contract}/${op}`, begunAtMs]).toEqual([url, Number(headers['assent-begun'])]);
  });
});

describe('a participant refuses the calls of a build that leaves the start time unsigned', () => {
  const { key, calls } = recordingOf(UNSIGNED);

  it.each(calls.map((call) => [call.url, call] as const))('%s', (_url, { headers, body }) => {
    expect(() => new SignatureVerifier([key]).verify(headers, Buffer.from(body))).toThrow('assent-begun-signature is missing');
  });
});
