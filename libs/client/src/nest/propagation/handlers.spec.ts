/** The context in which a handler runs, and how it reports its branches. */

import { AsyncResource } from 'node:async_hooks';
import { EventEmitter } from 'node:events';
import { currentContext, uncarriedReason } from '@assent/context';
import { header } from '@assent/protocol';
import { Logger } from '@nestjs/common';
import { ExecutionContextHost } from '@nestjs/core/helpers/execution-context-host.js';
import { Subject } from 'rxjs';
import { captureWarnings } from '../../../../../test/support/warnings.js';
import { FakeMetadata } from '../../../test/grpc-metadata.js';
import { anApplication, aUnit, TRACE } from '../../../test/units.js';
import { currentUnit } from '../../global/units/index.js';
import { INTERNAL, OK } from '../grpc-js.js';
import { handleJoined } from './handlers.js';

captureWarnings('PropagationError');

const JOINED = { [header.gid]: 'g2' };

class Stock {}

/** Starts a handler that sends `responses`. `inside` runs code in its async context. */
function start(type: string, ...parameters: unknown[]) {
  const execution = new ExecutionContextHost(parameters, Stock, jest.fn());
  execution.setType(type);
  const responses = new Subject<unknown>();
  const received: unknown[] = [];
  let context: AsyncResource;
  const handle = () => {
    context = new AsyncResource('handler');
    return responses;
  };
  const application = anApplication({ isFailure: (result) => result === 'declined' });
  const receive = (value: unknown) => received.push(value);
  const subscription = handleJoined(execution, { handle }, application).subscribe({ next: receive, error: receive });
  const inside = <T>(work: () => T) => context.runInAsyncScope(work);
  return { responses, received, subscription, inside, parameters, unit: inside(currentUnit)! };
}

function grpcCall(headers: Record<string, string>) {
  const sendStatus = jest.fn();
  const members = { metadata: new FakeMetadata(headers), sendMetadata: jest.fn(), write: jest.fn(), call: { sendStatus } };
  const call = Object.assign(new EventEmitter(), members);
  const end = (code: number): unknown => {
    call.call.sendStatus({ code });
    return sendStatus.mock.lastCall[0];
  };
  return { call, end };
}

afterEach(() => jest.restoreAllMocks());

it('continues the trace of a request without a transaction, unless a middleware has started one', () => {
  const contextOfHandler = () => start('http', { headers: { traceparent: TRACE } }).inside(currentContext);
  expect(contextOfHandler()).toMatchObject({ gid: undefined, traceparent: TRACE });
  expect(aUnit().enter(contextOfHandler)).toMatchObject({ gid: 'g1' });
});

it('gives no context to a request without valid headers, or to another kind of handler', () => {
  expect(start('http', { headers: { [header.gid]: ['g2'] } }).inside(currentContext)).toBeUndefined();
  expect(start('ws', {}, { getMetadata: () => JOINED }).inside(currentContext)).toBeUndefined();
});

it.each([
  ['fetch', 'g2'],
  ['branch', undefined],
])('runs a request with both a gid and the mark %s in the transaction %s', (mark, gid) => {
  expect(start('http', { headers: { ...JOINED, [header.uncarried]: mark } }).inside(currentContext)?.gid).toBe(gid);
});

it.each([
  [['a', 'b'], false, [[header.branches, 'a,b']]],
  [['a'], true, []],
  [[], false, []],
])('with the branches %j and headersSent %s, sets the headers %j', (branches, headersSent, expected) => {
  const response = { headersSent, header: jest.fn() };
  const { unit, responses } = start('http', { headers: JOINED }, response);
  for (const id of branches) unit.branches.add(id);
  responses.complete();
  expect(response.header.mock.calls).toEqual(expected);
});

it('holds the response to a message until its end, and sends no envelope that was not asked for', () => {
  const { unit, responses, received } = start('rpc', {}, { getMetadata: () => JOINED });
  unit.branches.add('a');
  responses.next('reserved');
  expect(received).toEqual([]);
  responses.complete();
  expect(received).toEqual(['reserved']);
});

it('fails a handler that ends during a try', () => {
  const { unit, responses, received } = start('http', { headers: JOINED });
  unit.track({ name: 'a try' });
  responses.complete();
  expect(received).toMatchObject([{ name: 'PropagationError' }]);
});

it('refuses further tries when a request is cancelled', () => {
  const { unit, subscription } = start('http', { headers: JOINED });
  subscription.unsubscribe();
  expect(() => unit.admit({ name: 'a try' })).toThrow('already ended');
});

it('streams each gRPC response once, and reports no branch with a failed status', () => {
  const { call, end } = grpcCall(JOINED);
  const { unit, responses, received } = start('rpc', {}, call.metadata, call);
  unit.branches.add('a');
  responses.next('reserved');
  responses.complete();
  expect(received).toEqual(['reserved']);
  expect(end(INTERNAL)).toEqual({ code: INTERNAL, metadata: new FakeMetadata() });
});

describe('a handler that ends its gRPC call itself', () => {
  it.each([
    ['reserved', { [header.branches]: 'a' }],
    ['declined', {}],
  ])('sends the response %s with the trailers %j', (response, trailers) => {
    const { call, end } = grpcCall(JOINED);
    const { unit, parameters } = start('rpc', call);
    unit.branches.add('a');
    call.write(response);
    expect(end(OK)).toEqual({ code: OK, metadata: new FakeMetadata(trailers) });
    expect(parameters).toHaveLength(1);
  });

  it.each([
    [OK, INTERNAL, 1],
    [5, 5, 0],
  ])('with the status %i during a try sends the status %i', (given, code, errors) => {
    const log = jest.spyOn(Logger.prototype, 'error').mockImplementation();
    const { call, end } = grpcCall(JOINED);
    start('rpc', call).unit.track({ name: 'a try' });
    expect(end(given)).toMatchObject({ code });
    expect(log).toHaveBeenCalledTimes(errors);
  });

  it('can add no branch after a cancellation', () => {
    const { call } = grpcCall(JOINED);
    const { unit } = start('rpc', call);
    call.emit('cancelled');
    expect(() => unit.admit({ name: 'a try' })).toThrow('already ended');
  });

  it("keeps its caller's mark and trace until then", () => {
    const { call, end } = grpcCall({ [header.uncarried]: 'branch', traceparent: TRACE });
    const { inside, responses } = start('rpc', call);
    responses.complete();
    expect([inside(uncarriedReason), inside(currentContext)?.traceparent]).toEqual(['branch', TRACE]);
    expect(end(OK)).toMatchObject({ code: OK });
    expect(inside(uncarriedReason)).toBeUndefined();
  });
});
