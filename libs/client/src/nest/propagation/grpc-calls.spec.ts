/** The metadata of a gRPC client's calls, and which of them count as retries. The stub opens no connection. */
import { EventEmitter } from 'node:events';
import { runRepeatable } from '@assent/context';
import { header } from '@assent/protocol';
import { FakeMetadata } from '../../../test/grpc-metadata.js';
import { anApplication, aUnit, TRACE } from '../../../test/units.js';
import type { Unit } from '../../global/units/index.js';
import { INTERNAL, OK } from '../grpc-js.js';
import { carryThroughGrpc } from './grpc.js';

class Call extends EventEmitter {
  isCancelled = false;
  readonly sent: Record<string, string> | undefined;

  constructor(readonly parameters: unknown[]) {
    super();
    this.sent = parameters.find((parameter) => parameter instanceof FakeMetadata)?.values;
  }

  cancel(): void {
    this.isCancelled = true;
  }
}

let unit: Unit;
let target: string;
const warnOfGrpcAddress = jest.fn();

function methodWith(requestStream: boolean) {
  const start = (...parameters: unknown[]) => {
    if (parameters[0] === 'closed') throw new Error('The channel is closed.');
    return new Call(parameters);
  };
  return Object.assign(start, { path: '/Stock/Reserve', requestStream, requestSerialize: (sku = '') => Buffer.from(sku) });
}

class Stock {
  readonly getChannel = () => ({ getTarget: () => target });
  readonly checkMetadataAndOptions = (metadata = new FakeMetadata()) => ({ metadata, options: {} });
}

const methods = Object.assign(Stock.prototype, { reserve: methodWith(false), upload: methodWith(true) });
carryThroughGrpc({ grpcClients: [{ Stock }] }, ['http://stock:5000']);
const reserve = (...parameters: unknown[]) => unit.enter(() => methods.reserve.apply(new Stock(), parameters));
const upload = (...parameters: unknown[]) => unit.enter(() => methods.upload.apply(new Stock(), parameters));
const byHand = (gid: string) => new FakeMetadata({ [header.gid]: gid });
const report = (call: Call, branches: string, code = OK) =>
  call.emit('status', { code, metadata: new FakeMetadata({ [header.branches]: branches }) });

beforeEach(() => {
  warnOfGrpcAddress.mockClear();
  unit = aUnit({}, { ...anApplication(), warnOfGrpcAddress });
  target = 'dns:stock:5000';
});

it.each<[string, string, (call: Call) => unknown]>([
  ['1', 'has failed', (call) => call.on('error', jest.fn()).emit('error', new Error())],
  ['1', 'was cancelled', (call) => call.cancel()],
  ['1', 'was cancelled between responses', (call) => [call.emit('data'), call.cancel()]],
  ['2', 'was left on a response', (call) => call.on('data', () => call.cancel()).emit('data')],
  ['2', 'has ended without trailers', (call) => call.emit('status', { code: OK })],
])('gives the number %s to the repetition of a stream that %s', (number, _case, end) => {
  end(reserve('tea'));
  unit.requireReadyToCommit();
  expect(reserve('tea').sent).toMatchObject({ [header.call]: number });
});

it('counts a stream as idle from its first response', () => {
  const call = reserve('tea');
  call.emit('metadata');
  expect(unit.isIdle).toBe(false);
  call.emit('data');
  expect(unit.isIdle).toBe(true);
});

it('repeats a cancelled unary call under its number, unless the message differs', () => {
  const call = reserve('tea', jest.fn());
  call.cancel();
  expect(call.isCancelled).toBe(true);
  expect([reserve('mug'), reserve('tea')].map(({ sent }) => sent?.[header.call])).toEqual(['2', '1']);
});

it.each([
  ['a stream of requests', () => upload()],
  ['a message that cannot be serialized', () => reserve(7)],
])('never takes %s for a retry', (_case, start) => {
  start().cancel();
  expect(start().sent).toMatchObject({ [header.call]: '2' });
});

it('does not wait for a call that could not start', () => {
  expect(() => reserve('closed')).toThrow('The channel is closed.');
  expect(unit.isIdle).toBe(true);
});

it('gives a local transaction only the refusal of a reply with branches', async () => {
  const callback = jest.fn();
  await runRepeatable(async () => {
    const call = reserve('tea', callback);
    (call.parameters.at(-1) as typeof callback)(null, 'reserved');
    report(call, 'a');
  });
  expect(callback.mock.calls).toMatchObject([[{ name: 'RepeatableWorkError' }]]);
});

it("keeps the call's own trace, but no stale number", () => {
  const metadata = new FakeMetadata({ traceparent: 'own', [header.call]: '9' });
  expect(reserve('tea', metadata).sent).toMatchObject({ traceparent: 'own', [header.call]: '1' });
  expect(reserve('tea').parameters).toMatchObject(['tea', { values: { traceparent: TRACE } }, {}]);
});

it.each(['stock', 'unlisted'])('lists the branches of successful calls to %s that carry its transaction by hand', (host) => {
  target = `dns:${host}:5000`;
  report(reserve('tea', byHand('g1')), 'a,not an id');
  report(upload(byHand('g1')), 'b');
  report(reserve('tea', byHand('g1')), 'failed', INTERNAL);
  const call = reserve('tea', byHand('g1'));
  call.emit('status', { code: OK });
  expect(call.sent).toEqual({ [header.gid]: 'g1' });
  expect(warnOfGrpcAddress).not.toHaveBeenCalled();
  report(reserve('tea', byHand('g2')), 'foreign');
  expect([...unit.branches]).toEqual(['a', 'b']);
});

it.each([undefined, anApplication()])('calls an unlisted address unchanged, with or without an application (%#)', (application) => {
  target = 'dns:unlisted:5000';
  unit = aUnit({}, application, { settings: unit.settings });
  expect(reserve('tea', {}).parameters).toEqual(['tea', {}]);
});
