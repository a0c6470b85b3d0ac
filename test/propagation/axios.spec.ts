/** What an axios instance with `propagate` sends, and what it leaves to the application, against a plain HTTP server. */
import { getEventListeners, once } from 'node:events';
import { createServer, type IncomingHttpHeaders } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { propagate } from '@assent/client/nest';
import { runInContext } from '@assent/context';
import axios, { type AxiosInstance, type AxiosRequestConfig } from 'axios';
import { captureWarnings } from '../support/warnings.js';
import { reserve, type Service, Services } from './support/services.js';

captureWarnings('has no database that Assent can see');

const services = new Services();
const received: IncomingHttpHeaders[] = [];
/** The query chooses the status and the headers of the response. */
const server = createServer((request, response) => {
  received.push(request.headers);
  const { status = 200, ...headers } = Object.fromEntries(new URL(request.url!, 'http://127.0.0.1').searchParams);
  response.writeHead(Number(status), headers).write('tea');
  if (!('endless' in headers)) response.end();
});
let baseURL: string;
let shop: Service;
let http: AxiosInstance;

const order = (work: () => unknown) => services.order(shop, work);
const sent = (name: string) => received.map((headers) => headers[name]);
const ignore = () => undefined;

beforeAll(async () => {
  await once(server.listen(0, '127.0.0.1'), 'listening');
  baseURL = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  shop = await services.start({ assent: { propagation: { hosts: [baseURL] } } });
});
beforeEach(() => {
  received.length = 0;
  http = propagate(axios.create({ baseURL, proxy: false }), { hosts: [baseURL] });
});
afterAll(async () => {
  server.close().closeAllConnections();
  await services.stop();
});

it('keeps its hosts if it is given further ones', async () => {
  propagate(http, { hosts: ['http://127.0.0.1:1'] });
  const { gid } = await order(() => http.post('/'));
  expect(sent('assent-gid')).toEqual([gid]);
});

it.each<[string, AxiosRequestConfig, AxiosRequestConfig, string]>([
  ['an equal body', { data: { sku: 'tea' } }, { data: { sku: 'tea' } }, '1'],
  ['equal bytes', { data: Buffer.from('tea') }, { data: new TextEncoder().encode('tea').buffer }, '1'],
  ['an empty body', { data: null }, { data: null }, '1'],
  ['another body', { data: { sku: 'tea' } }, { data: { sku: 'cup' } }, '2'],
  ['other bytes', { data: Buffer.from('tea') }, { data: Buffer.from('cup') }, '2'],
  ['another method', {}, { method: 'put' }, '2'],
  ['another query', {}, { params: { sku: 'cup' } }, '2'],
])('numbers a request with %s after a failed one', async (_case, first, second, number) => {
  const send = (config: AxiosRequestConfig) => http.request({ method: 'post', url: '/?status=503', ...config }).catch(ignore);
  await order(() => send(first).then(() => send(second)));
  expect(sent('assent-call')).toEqual(['1', number]);
});

it.each([300, 409])('counts the status %i as a failure even if the application accepts it', async (status) => {
  const send = () => http.post(`/?status=${status}&assent-branches=unknown`, {}, { validateStatus: null });
  const placed = await order(() => send().then(send).then(ignore));
  expect(sent('assent-call')).toEqual(['1', '1']);
  expect(placed.status).toBe('committed');
});

it("sends the transaction's trace, unless the request has its own", async () => {
  const [inherited, own] = ['a', 'b'].map((digit) => `00-${digit.repeat(32)}-${digit.repeat(16)}-01`);
  const work = () => http.post('/').then(() => http.post('/', {}, { headers: { traceparent: own } }));
  await runInContext({ traceparent: inherited }, () => order(work));
  expect(sent('traceparent')).toEqual([inherited, own]);
});

it("follows a redirect within a listed host with the transaction, and calls the application's hook", async () => {
  const beforeRedirect = jest.fn();
  const { gid } = await order(() => http.post('/?status=307&location=/', {}, { beforeRedirect }));
  expect(sent('assent-gid')).toEqual([gid, gid]);
  expect(beforeRedirect).toHaveBeenCalledTimes(1);
});

it('follows no redirect with the adapter for fetch', async () => {
  const { gid, error } = await order(() => http.post('/?status=307&location=/', {}, { adapter: 'fetch' }));
  expect(error).toMatchObject({ status: 307 });
  expect(sent('assent-gid')).toEqual([gid]);
});

it('keeps the transaction out of the configurations in responses and errors, which applications log', async () => {
  let configs: AxiosRequestConfig[] = [];
  await order(async () => {
    const error = await http.post('/?status=500').catch((thrown) => thrown);
    configs = [error.config, error.response.config, (await http.post('/')).config];
  });
  expect(configs.map(({ headers }) => 'assent-gid' in headers!)).toEqual([false, false, false]);
});

it('does not restore a default header that an interceptor has removed', async () => {
  const client = propagate(axios.create({ baseURL, proxy: false, headers: { authorization: 'secret' } }), { hosts: [baseURL] });
  client.interceptors.request.use((config) => {
    config.headers.delete('authorization');
    return config;
  });
  await order(() => client.post('/'));
  expect(sent('authorization')).toEqual([undefined]);
});

it('leaves no listener on a signal that many requests share', async () => {
  const { signal } = new AbortController();
  await order(() => http.post('/', {}, { signal }));
  expect(getEventListeners(signal, 'abort')).toEqual([]);
});

it('commits after the method has cancelled its request through a signal', async () => {
  const controller = new AbortController();
  const placed = await order(async () => {
    http.post('/?endless=1', {}, { signal: controller.signal }).catch(ignore);
    await once(server, 'request');
    controller.abort();
  });
  expect(placed.status).toBe('committed');
});

it.each(['http', 'fetch'] as const)('gives the adapter %s its own kind of stream for a response with branches', async (adapter) => {
  const placed = await order(async () => {
    await reserve(shop.assent, 'tea', 'stock');
    const { data } = await http.post('/?assent-branches=stock', {}, { adapter, responseType: 'stream' });
    return [data instanceof ReadableStream, data.readableObjectMode === true, await text(data)];
  });
  expect(placed.value).toEqual([adapter === 'fetch', false, 'tea']);
});

it('does not wait for the end of a stream without branches', async () => {
  const placed = await order(async () => void (await http.post('/?endless=1', {}, { responseType: 'stream' })).data.destroy());
  expect(placed.status).toBe('committed');
});

it('does not wait for a request to an unlisted host', async () => {
  const other = propagate(axios.create({ baseURL, proxy: false }), { hosts: [] });
  let unawaited: Promise<unknown> | undefined;
  const placed = await order(() => {
    unawaited = other.post('/');
  });
  await unawaited;
  expect(placed.status).toBe('committed');
  expect(sent('assent-gid')).toEqual([undefined]);
});

it.each([
  [{}, 'fetch'],
  [{ 'x-note': 'assent-gid' }, 'fetch'],
  [{ 'Assent-Gid': 'by-hand' }, undefined],
  [{ 'Assent-Uncarried': 'branch' }, 'branch'],
])('marks a plain fetch with the headers %j as %s', async (headers, mark) => {
  await order(async () => (await fetch(baseURL, { headers })).text());
  expect(sent('assent-uncarried')).toEqual([mark]);
});
