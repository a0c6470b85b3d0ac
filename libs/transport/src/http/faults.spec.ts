/** Calls during faults of the network or the participant. */
import { type AddressInfo, createServer, type Socket } from 'node:net';
import type { CallEnd } from '@assent/engine';
import { until } from '../../../../test/support/until.js';
import { aCall, always, anInvoker, ManualClock, outcomeIn } from '../../test/callers.js';
import { answer, type Script, ScriptedServer } from '../../test/scripted-server.js';

const silence: Script = () => {};
const trickle: Script = (response, { socket }) => {
  response.writeHead(200, { 'content-type': 'application/json' });
  response.write('{');
  const drip = setInterval(() => response.write(' '), 10);
  socket.once('close', () => clearInterval(drip));
};

const slownesses: readonly (readonly [when: string, script: Script])[] = [
  ['no answer comes', silence],
  ['the body only trickles', trickle],
  ['the headers come, the body does not', (response) => response.writeHead(200, { 'content-length': '9' }).flushHeaders()],
  ['the headers never end', (_response, { socket }) => socket.write('HTTP/1.1 200 OK\r\nx: y')],
];

const breaks: readonly (readonly [when: string, script: Script])[] = [
  ['before the headers', (_response, { socket }) => socket.destroy()],
  ['by a reset', (_response, { socket }) => socket.resetAndDestroy()],
  [
    'in the middle of the body',
    (response, { socket }) => {
      response.writeHead(200, { 'content-length': '100' }).flushHeaders();
      response.write('{"half":');
      setImmediate(() => socket.destroy());
    },
  ],
];

const immediately: Script = (response) => {
  response.writeContinue();
  response.end();
};

describe('a call during a failure', () => {
  let server: ScriptedServer;
  beforeEach(async () => {
    server = await ScriptedServer.start();
  });
  afterEach(() => server.stop());

  const callOnce = async (script: Script): Promise<CallEnd> => {
    server.script = script;
    const invoker = anInvoker(server.origin);
    const end = await invoker.invoke(aCall(), always);
    await invoker.close(0);
    return end;
  };

  it.each<[string, Script]>([
    ['in one packet with the answer', immediately],
    ['before the answer', (response) => void response.writeContinue(() => setImmediate(() => response.end()))],
  ])('accepts a "100 Continue" that it did not ask for, %s', async (_when, script) => {
    expect(outcomeIn(await callOnce(script))).toMatchObject({ kind: 'succeeded' });
  });

  /** The call reaches the server, which has done its part before the time is over. */
  const callUntilTimeout = async (script: Script, timeoutMs: number): Promise<CallEnd> => {
    server.script = script;
    const clock = new ManualClock();
    const invoker = anInvoker(server.origin, { clock });
    const call = invoker.invoke(aCall({ timeoutMs }), always);
    await until('the call has arrived', () => server.calls.length === 1);
    // The client, in the same process, reads what the server has written.
    await new Promise(setImmediate);
    clock.pass(timeoutMs);
    const end = await call;
    await invoker.close(0);
    return end;
  };

  it.each(slownesses)('times out if %s', async (_what, script) => {
    const end = await callUntilTimeout(script, 150);
    expect(end).toMatchObject({ kind: 'ended', outcome: { kind: 'unknown', code: 'timeout' }, durationMs: 150 });
  });

  it('destroys its connection after a timeout, and the next call uses another', async () => {
    server.script = silence;
    const clock = new ManualClock();
    const invoker = anInvoker(server.origin, { concurrency: 1, clock });
    const call = invoker.invoke(aCall({ timeoutMs: 50 }), always);
    await until('the call has arrived', () => server.calls.length === 1);
    clock.pass(50);
    await call;
    await until('all sockets are closed', () => server.openSockets === 0);
    server.script = answer(200, '{"a":1}');
    const next = await invoker.invoke(aCall(), always);
    await invoker.close(0);
    expect([outcomeIn(next).kind, server.connections]).toEqual(['succeeded', 2]);
  });

  it('accepts a response that arrived in time but is read late by a busy process', async () => {
    server.script = answer(200, '{"a":1}');
    const clock = new ManualClock();
    const invoker = anInvoker(server.origin, { clock });
    await invoker.invoke(aCall(), always);
    server.script = (response) => {
      response.end('{"b":2}');
      // Client and server share this process: the answer is written, and then the event loop is blocked until the time is over.
      setImmediate(() => {
        setTimeout(() => clock.pass(350), 1);
        const until = performance.now() + 5;
        while (performance.now() < until);
      });
    };
    const outcome = outcomeIn(await invoker.invoke(aCall({ timeoutMs: 300 }), always));
    await invoker.close(0);
    expect(outcome).toEqual({ kind: 'succeeded', result: '{"b":2}' });
  });

  it.each(breaks)('has an unknown outcome if the connection breaks %s, and is not sent twice', async (_what, script) => {
    const outcome = outcomeIn(await callOnce(script));
    expect([outcome, server.calls.length]).toEqual([expect.objectContaining({ kind: 'unknown', code: 'reset' }), 1]);
  });

  it.each([
    ['is not HTTP', 'SSH-2.0-OpenSSH_9.2\r\n'],
    ['has headers without end', `HTTP/1.1 200 OK\r\n${`x: ${'y'.repeat(1_000)}\r\n`.repeat(40)}\r\n`],
    ['contradicts its own length', 'HTTP/1.1 200 OK\r\ncontent-length: 2\r\ncontent-length: 3\r\n\r\n{}'],
  ])('has an unknown outcome if the response %s', async (_what, bytes) => {
    const outcome = outcomeIn(await callOnce((_response, { socket }) => socket.write(bytes)));
    expect(outcome).toMatchObject({ kind: 'unknown', code: 'bad_answer' });
  });

  it('stops reading an endless body at the limit', async () => {
    let written = 0;
    const end = await callOnce((response, { socket }) => {
      response.writeHead(500);
      const pour = () => {
        while (!socket.destroyed && response.write('x'.repeat(16_384))) written += 16_384;
      };
      response.on('drain', pour);
      pour();
    });
    await until('all sockets are closed', () => server.openSockets === 0);
    expect([outcomeIn(end), written < 20_000_000]).toEqual([expect.objectContaining({ code: 'http_500' }), true]);
  });

  it('is known to be unsent if no server listens', async () => {
    const nobody = await ScriptedServer.start();
    await nobody.stop();
    const invoker = anInvoker(nobody.origin);
    const outcome = outcomeIn(await invoker.invoke(aCall(), always));
    await invoker.close(0);
    expect(outcome).toMatchObject({ kind: 'unknown', code: 'connect_failed', message: expect.stringContaining('ECONNREFUSED') });
  });

  it('times out if no connection can be opened', async () => {
    // A TLS handshake with a listener that never answers stays incomplete on every system.
    const sockets: Socket[] = [];
    const mute = createServer((socket) => sockets.push(socket));
    await new Promise<void>((resolve) => mute.listen(0, '127.0.0.1', resolve));
    const clock = new ManualClock();
    const invoker = anInvoker(`https://127.0.0.1:${(mute.address() as AddressInfo).port}`, { clock });
    const call = invoker.invoke(aCall({ timeoutMs: 100 }), always);
    await until('the connection is open', () => sockets.length === 1);
    clock.pass(100);
    const end = await call;
    await invoker.close(0);
    for (const socket of sockets) socket.destroy();
    await new Promise((resolve) => mute.close(resolve));
    expect(end).toMatchObject({ outcome: { kind: 'unknown', code: 'connect_failed', message: 'no connection within 100 ms' } });
  });

  it('survives the closing of an idle connection by the server', async () => {
    server.script = answer(200, '{"a":1}');
    const invoker = anInvoker(server.origin, { concurrency: 1 });
    const kinds: string[] = [];
    const maySend = jest.fn(always);
    for (let round = 0; round < 10; round++) {
      kinds.push(outcomeIn(await invoker.invoke(aCall({ attempt: round + 1 }), maySend)).kind);
      server.closeConnections();
      await until('all sockets are closed', () => server.openSockets === 0);
    }
    await invoker.close(0);
    expect([kinds, server.calls.length, maySend.mock.calls.length]).toEqual([Array(10).fill('succeeded'), 10, 10]);
  });

  it('is never sent twice if the server closes the connection at the same moment', async () => {
    server.script = answer(200, '{"a":1}');
    const invoker = anInvoker(server.origin, { concurrency: 1 });
    const seen = new Set<string>();
    for (let round = 0; round < 50; round++) {
      const outcome = outcomeIn(await invoker.invoke(aCall({ attempt: round + 1 }), always));
      seen.add(outcome.kind === 'unknown' ? outcome.code : outcome.kind);
      server.closeConnections();
    }
    await invoker.close(0);
    const ids = server.calls.map((call) => call.headers['webhook-id']);
    expect(new Set(ids).size).toBe(ids.length);
    expect(['succeeded', 'reset']).toEqual(expect.arrayContaining([...seen]));
  });

  it('uses a new connection after a response with "connection: close"', async () => {
    server.script = answer(200, '', { connection: 'close' });
    const invoker = anInvoker(server.origin, { concurrency: 1 });
    const maySend = jest.fn(always);
    const ends = await Promise.all(Array.from({ length: 10 }, (_, at) => invoker.invoke(aCall({ attempt: at + 1 }), maySend)));
    await invoker.close(0);
    const kinds = ends.map((end) => outcomeIn(end).kind);
    expect([kinds, server.connections, maySend.mock.calls.length]).toEqual([Array(10).fill('succeeded'), 10, 10]);
  });

  it('uses a new connection after a truncated body', async () => {
    server.script = answer(500, `"${'x'.repeat(200_000)}"`);
    const invoker = anInvoker(server.origin, { concurrency: 1 });
    const maySend = jest.fn(always);
    const ends = await Promise.all(Array.from({ length: 5 }, (_, at) => invoker.invoke(aCall({ attempt: at + 1 }), maySend)));
    await invoker.close(0);
    expect([ends.map((end) => outcomeIn(end).kind), maySend.mock.calls.length]).toEqual([Array(5).fill('unknown'), 5]);
  });

  it('does not wait for a body that it ignores', async () => {
    const end = await callOnce((response) => response.writeHead(500, { 'content-length': '9000000' }).flushHeaders());
    expect(outcomeIn(end)).toMatchObject({ code: 'http_500' });
  });

  it('works with an HTTP/1.0 server that closes after every response', async () => {
    const old = createServer((socket) => socket.once('data', () => socket.end('HTTP/1.0 200 OK\r\ncontent-length: 2\r\n\r\n[]')));
    await new Promise<void>((resolve) => old.listen(0, '127.0.0.1', resolve));
    const invoker = anInvoker(`http://127.0.0.1:${(old.address() as AddressInfo).port}`, { concurrency: 1 });
    const ends = await Promise.all(Array.from({ length: 5 }, (_, at) => invoker.invoke(aCall({ attempt: at + 1 }), always)));
    await invoker.close(0);
    await new Promise((resolve) => old.close(resolve));
    expect(ends.map((end) => outcomeIn(end))).toEqual(Array(5).fill({ kind: 'succeeded', result: '[]' }));
  });
});
