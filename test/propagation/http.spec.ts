/** Transactions that travel with `HttpService`, other axios instances and `assentFetch`. */
import { once } from 'node:events';
import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { assentFetch, contextHeaders, currentContext } from '@assent/client';
import { propagate } from '@assent/client/nest';
import { FastifyAdapter } from '@nestjs/platform-fastify';
import axios from 'axios';
import axiosRetry from 'axios-retry';
import { catchError, lastValueFrom, mergeMap, NEVER, of, Subject, takeUntil } from 'rxjs';
import { captureWarnings } from '../support/warnings.js';
import { cancelledOnce } from './support/message-rules.js';
import { decorated, job, reserve, type Service, Services } from './support/services.js';

captureWarnings('has no database that Assent can see');

type Request = IncomingMessage & { readonly res: ServerResponse & { redirect(status: number, url: string): void } };

const services = new Services();
let shop: Service;
let payment: Service;
let onFastify: Service;
let outsider: Service;

beforeAll(async () => {
  outsider = await services.start();
  payment = await services.start({ assent: { propagation: { hosts: [outsider.url] } } });
  onFastify = await services.start({ adapter: new FastifyAdapter() });
  shop = await services.start({ assent: { propagation: { hosts: [`${payment.url}/any/path`, onFastify.url] } } });
});
afterAll(() => services.stop());

const order = (work: () => unknown) => services.order(shop, work);
const post = async (payload: object, url = payment.url, config = {}) =>
  (await lastValueFrom(shop.http.post<unknown>(url, payload, config))).data;
const fetchJob = (payload: object) =>
  assentFetch(payment.url, { method: 'POST', body: JSON.stringify(payload), headers: { 'content-type': 'application/json' } });
const ownAxios = () => propagate(axios.create({ baseURL: payment.url }), { hosts: [payment.url] });
const tea = job((assent) => reserve(assent));
const ourHeaders = job((_assent, { headers }: Request) => Object.keys(headers).filter((name) => name.startsWith('assent-')));

/** Reserves in every run, and ends its first run with `fault`. */
function failingOnce(fault: (request: Request) => unknown) {
  let runs = 0;
  return job((assent, request: Request) => reserve(assent).then(() => (++runs === 1 ? fault(request) : 'done')));
}

it('confirms the branches of two equal requests, on Express and on Fastify', async () => {
  for (const { url } of [payment, onFastify]) {
    const placed = await order(() => post(tea, url).then(() => post(tea, url)));
    expect(placed).toMatchObject({ value: { price: 5 }, confirmed: ['tea', 'tea'] });
  }
});

it('cancels a decorated payment if its caller throws', async () => {
  const charge = job((assent) => decorated(assent, () => reserve(assent)));
  const placed = await order(() => post(charge).then(() => Promise.reject(new Error('no address'))));
  expect(placed).toMatchObject({ confirmed: [], cancelled: ['tea'] });
});

describe('an origin that is not listed', () => {
  const redirecting = () =>
    job((_assent, request: Request) => {
      if (outsider.url.endsWith(`:${request.socket.localPort}`)) return { gid: request.headers['assent-gid'] ?? null };
      request.res.redirect(307, outsider.url);
      return NEVER;
    });

  it('gets no headers, even if another application lists it on the same axios instance', async () => {
    expect(shop.http.axiosRef).toBe(payment.http.axiosRef);
    expect(await order(() => post(ourHeaders, outsider.url))).toMatchObject({ value: [] });
  });

  it('gets none through a redirect', async () => {
    expect(await order(() => post(redirecting()))).toMatchObject({ value: { gid: null } });
    expect(await order(() => post(redirecting(), payment.url, { adapter: 'fetch' }))).toMatchObject({ error: { status: 307 } });
  });

  it('gets none if an interceptor or a failover changes the address', async () => {
    const client = ownAxios();
    const failover = await order(() => client.post('/', ourHeaders).then(({ config }) => client({ ...config, baseURL: outsider.url })));
    expect(failover.value).toMatchObject({ data: [] });
    client.interceptors.request.use((config) => ({ ...config, baseURL: outsider.url }));
    expect(await order(() => client.post('/', ourHeaders))).toMatchObject({ value: { data: [] } });
  });
});

it('collects the branches before an interceptor drops the headers, and keeps parameters and transformations', async () => {
  const client = axios.create({ baseURL: payment.url, params: { a: 1 }, transformResponse: (body: string) => `<${body}>` });
  client.interceptors.response.use(({ data }) => data as never);
  propagate(propagate(client, { hosts: [payment.url] }), { hosts: [] });
  const echo = job((assent, { url }: Request) => reserve(assent).then(() => url));
  expect(await order(() => client.post('/', echo))).toMatchObject({ value: '</?a=1>', confirmed: ['tea'] });
});

it('leaves headers that the application has set itself', async () => {
  const placed = await order(async () => {
    const { headers } = await lastValueFrom(shop.http.post(payment.url, tea, { headers: contextHeaders() }));
    currentContext()?.branches.add(String(headers['assent-branches']));
    return String(headers['assent-branches']);
  });
  expect(placed).toMatchObject({ value: 'stock.reserve-1.1', confirmed: ['tea'] });
});

it('renumbers the headers that a gateway forwards', async () => {
  const gateway = job(async (_assent, request: Request) => {
    const { 'content-length': _length, ...headers } = request.headers;
    await post(tea, outsider.url, { headers });
    await post(tea, outsider.url, { headers });
  });
  expect(await order(() => post(gateway))).toMatchObject({ confirmed: ['tea', 'tea'] });
});

describe('a retry reaches the same branch', () => {
  it('with axios-retry after a lost response', async () => {
    const client = ownAxios();
    axiosRetry(client, { retryCondition: () => true });
    const lost = failingOnce(({ socket }) => void socket.destroy());
    expect(await order(() => client.post('/', lost))).toMatchObject({ value: { data: 'done' }, confirmed: ['tea'] });
  });

  it('if RxJS cancels a slow request and repeats it at once', async () => {
    const placed = await order(cancelledOnce({ job, reserve }, (payload) => shop.http.post(payment.url, payload)));
    expect(placed).toMatchObject({ value: { data: { price: 5 } }, confirmed: ['tea'] });
  });

  it.each([
    ['assentFetch', async (payload: object) => (await fetchJob(payload)).text()],
    ['axios', (payload: object) => post(payload)],
    ['an axios stream', async (payload: object) => text((await post(payload, payment.url, { responseType: 'stream' })) as Readable)],
  ])('if the body of %s breaks off', async (_client, read) => {
    const broken = failingOnce(({ res, socket }) => {
      res.writeHead(200, { 'assent-branches': [...currentContext()!.branches] }).write('do', () => socket.end());
      return NEVER;
    });
    expect(await order(() => read(broken).catch(() => read(broken)))).toMatchObject({ value: 'done', confirmed: ['tea'] });
  });
});

describe('the end of a method', () => {
  it('is refused while a request waits in an interceptor', async () => {
    const client = ownAxios();
    client.interceptors.request.use(() => new Promise(() => undefined));
    const placed = await order(() => void client.post('/', tea));
    expect(String(placed.error)).toContain(`while a POST request to ${payment.url} was running`);
  });

  it('is accepted after an interceptor has failed, after a cancelled lookup, and during a GET', async () => {
    const client = ownAxios();
    client.interceptors.request.use(() => Promise.reject(new Error('no token')));
    const arrived = new Subject<void>();
    const hanging = job((_assent, { socket }: Request) => {
      arrived.next();
      return once(socket, 'close').then(() => undefined);
    });
    const placed = await order(async () => {
      await client.post('/', tea).catch(() => undefined);
      await lastValueFrom(shop.http.post(payment.url, hanging).pipe(takeUntil(arrived)), { defaultValue: null });
      shop.http.get(payment.url).subscribe({ error: () => undefined });
    });
    expect(placed.status).toBe('committed');
  });
});

it('aborts if an interceptor turns an error after a try into a success', async () => {
  const hidden = job(
    (assent) => reserve(assent).then(() => Promise.reject(new Error('half done'))),
    catchError(() => of('fine')),
  );
  expect(await order(() => fetchJob(hidden))).toMatchObject({ error: { name: 'PropagationError' }, cancelled: ['tea'] });
});

it('lists the branch that an interceptor adds after the handler', async () => {
  const metered = job(
    () => 'found',
    mergeMap(() => reserve(payment.assent, 'fee')),
  );
  expect(await order(() => post(metered))).toMatchObject({ confirmed: ['fee'] });
});

it('replaces only the error of the request itself with the rejection', async () => {
  const soldOut = job((assent) => assent.try('stock.soldOut', {}));
  const own = new Error('sorry');
  expect((await order(() => post(soldOut))).error).toMatchObject({ name: 'BranchRejectedError', cause: { status: 409 } });
  expect((await order(() => post(soldOut).catch(() => Promise.reject(own)))).error).toBe(own);
  expect((await order(() => post(job(() => Promise.reject(own))))).error).toMatchObject({ response: { status: 500 } });
});
