/** Transactions that travel with `ClientProxy.send`, over TCP, which needs no broker. */
import { propagate } from '@assent/client/nest';
import { Controller, NotFoundException } from '@nestjs/common';
import { Client, ClientProxy, ClientProxyFactory, ClientTCP, RpcException, type TcpContext } from '@nestjs/microservices';
import {
  concat,
  defer,
  firstValueFrom,
  from,
  lastValueFrom,
  map,
  mergeMap,
  NEVER,
  type Observable,
  of,
  range,
  Subject,
  takeUntil,
  toArray,
} from 'rxjs';
import { freePort } from '../support/ports.js';
import { captureWarnings } from '../support/warnings.js';
import { messageRules } from './support/message-rules.js';
import * as kit from './support/services.js';

captureWarnings('has no database that Assent can see');

const { job, reserve, decorated } = kit;
const services = new kit.Services();
const tea = job((assent) => reserve(assent));
const address = async () => ({ options: { host: '127.0.0.1', port: await freePort() } });
let tcp: Awaited<ReturnType<typeof address>>;
let shop: kit.Service;

beforeAll(async () => {
  tcp = await address();
  await services.start({ listens: tcp });
  shop = await services.start({ sends: tcp });
});
afterAll(() => services.stop());

messageRules(kit, () => ({ services, shop }));

it('throws a rejection that the handler has turned into a normal reply', async () => {
  const soldOut = job((assent) => assent.try('stock.soldOut', {}).catch(() => ({ reply: 'sold out' })));
  const placed = await services.order(shop, () => lastValueFrom(shop.proxy.send('run', soldOut)));
  expect(placed.error).toMatchObject({ name: 'BranchRejectedError', code: 'SOLD_OUT', cause: { code: 'already_aborting' } });
});

it('throws the refusal of the commit if the abort had another cause', async () => {
  const placed = await services.order(shop, () => shop.assent.abort(shop.assent.current().gid, 'withdrawn'));
  expect(placed.error).toMatchObject({ name: 'AssentRequestError', code: 'already_aborting' });
});

it.each([
  ['rejection', { statusCode: 400, message: 'The cart is empty' }],
  ['rejection', new NotFoundException('No such address')],
  ['error', { statusCode: 503, message: 'The cart is unavailable' }],
  ['error', 'The cart is unavailable'],
])('aborts with the kind %s after an RpcException around %j', async (kind, content) => {
  const thrown = new RpcException(content);
  const { gid, error } = await services.order(shop, () => Promise.reject(thrown));
  expect(error).toBe(thrown);
  const aborted = await shop.assent.get(gid);
  expect(aborted).toMatchObject({ cause: { kind } });
});

it('reserves once if the sender gives up in the middle of a stream and asks again', async () => {
  const tried = new Subject<void>();
  const slow = job((assent) =>
    concat(
      of('begun'),
      defer(() => reserve(assent).finally(() => tried.next())),
    ),
  );
  const responses = shop.proxy.send('run', slow);
  const placed = await services.order(shop, () =>
    lastValueFrom(responses.pipe(takeUntil(tried), toArray())).then(() => lastValueFrom(responses)),
  );
  expect(placed).toMatchObject({ confirmed: ['tea'] });
});

it('lets a handler relay an endless stream', async () => {
  const ticks = job(() => concat(of('tick'), NEVER));
  const relay = job(() => shop.proxy.send('run', ticks));
  expect(await services.order(shop, () => firstValueFrom(shop.proxy.send('run', relay)))).toMatchObject({ value: 'tick' });
});

it('holds no more than 10,000 responses of a handler with a branch', async () => {
  const flood = job((assent) => from(reserve(assent)).pipe(mergeMap(() => range(10_001))));
  expect(await services.order(shop, () => lastValueFrom(shop.proxy.send('run', flood)))).toMatchObject({ cancelled: ['tea'] });
});

it('prepares a subclass once, hides the envelope from it, and leaves the dispatch hook to the application', async () => {
  class Wrapping extends ClientTCP {
    readonly #field = 'data';

    override send<Result>(pattern: unknown, data: unknown): Observable<Result> {
      return super.send<unknown>(pattern, data).pipe(map((response) => ({ [this.#field]: response }) as Result));
    }
  }
  const client = propagate(propagate(new Wrapping(tcp.options)));
  client.setOnDispatchHook((packet) => Object.assign(packet, { metadata: { tenant: 'ada' } }));
  const echo = job((assent, context: TcpContext) => reserve(assent).then(() => context.getMetadata()));
  const placed = await services.order(shop, () => lastValueFrom(client.send('run', echo)));
  client.close();
  expect(placed).toMatchObject({ value: { data: { tenant: 'ada', 'assent-call': '1' } }, confirmed: ['tea'] });
});

it.each(['providers', 'controllers'])('finds the clients that %s hold in their properties', async (kind) => {
  @Controller()
  class Holder {
    @Client(tcp) declared: ClientProxy;
    readonly created = ClientProxyFactory.create(tcp);
    late: ClientProxy;

    onModuleInit(): void {
      this.late = ClientProxyFactory.create(tcp);
    }
  }
  const caller = await services.start({ [kind]: [Holder] });
  const { declared, created, late } = caller.app.get(Holder);
  const clients = [declared, created, late];
  const charge = job((assent) => decorated(assent, () => reserve(assent, 'fee')));
  const placed = await services.order(caller, async () => {
    for (const client of clients) await lastValueFrom(client.send('run', charge));
    throw new Error('no address');
  });
  for (const client of clients) client.close();
  expect(placed.cancelled).toEqual(['fee', 'fee', 'fee']);
});

it('refuses another transport inside a transaction, and names the remedy', async () => {
  const client = new Unsupported();
  const ask = () => lastValueFrom(propagate(client).send('run', tea));
  const refused = await services.order(shop, ask);
  expect(String(refused.error)).toMatch(/^PropagationError: Unsupported cannot carry .*assent\.outsideTransaction/);
  expect(await services.order(shop, () => shop.assent.outsideTransaction(ask))).toMatchObject({ value: 'sent' });
});

it('counts a message that JSON cannot compare as a new one', async () => {
  const calls: unknown[] = [];
  const failing = job((_assent, context: TcpContext) => {
    calls.push(context.getMetadata()?.['assent-call']);
    throw new Error('busy');
  });
  const ask = (item: string) => lastValueFrom(shop.proxy.send('run', { ...failing, items: new Set([item]) }));
  await services.order(shop, () => ask('tea').catch(() => ask('cup')));
  expect(calls).toEqual(['1', '2']);
});

it('lets an audit in outsideTransaction survive the abort', async () => {
  const audit = job((assent) => decorated(assent, () => reserve(assent, 'audit')));
  const ask = () => lastValueFrom(shop.assent.outsideTransaction(() => shop.proxy.send('run', audit)));
  await services.order(shop, () => ask().then(() => Promise.reject(new Error('no address'))));
  expect(services.items('confirm')).toContain('audit');
});

class Unsupported extends ClientProxy {
  connect = async () => undefined;
  close = () => undefined;
  unwrap = jest.fn();
  protected dispatchEvent = jest.fn();

  protected publish(_packet: unknown, callback: (reply: object) => void): () => void {
    callback({ response: 'sent', isDisposed: true });
    return () => undefined;
  }
}
