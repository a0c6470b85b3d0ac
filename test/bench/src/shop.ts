/** The shop of this repository as it is deployed: three services, each with a database of its own on the same server, and a coordinator. */
import { randomUUID } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { BranchCaller, type BranchCallOptions } from '@assent/testing';
import { type Pool, request } from 'undici';
import { coordinatorVariables, shopVariables } from '../../support/app-process.js';
import { freePort } from '../../support/ports.js';
import type { Database, Ground } from './ground.js';
import { startApp } from './processes.js';

/** Spread over so many that customers do not wait for one another's rows. */
export const GOODS = 50;
const WALLETS = 200;
const UNITS = 1_000_000;
const BALANCE = 100_000_000;
const PRICE = 100;

export interface Shop {
  readonly orderUrl: string;
  readonly coordinatorUrl: string;
  readonly databases: Readonly<Record<'coordinator' | 'order' | 'inventory' | 'payment', Database>>;
  /** Sells by the calls of a saga, one after the other, without a coordinator and an order. */
  sellDirectly(purchase: Purchase): Promise<void>;
  /** Sells one unit of the first product by the calls of one branch, without a coordinator, whose decision takes `DECISION_MS`. */
  sellByBranch(pattern: 'tcc' | 'xa'): Promise<void>;
}

/** From the answer to `try` or `prepare` until `confirm` or `commit` is sent: what the network and a durable decision take in a data center. */
const DECISION_MS = 5;

export interface Purchase {
  readonly account: string;
  readonly lines: readonly { readonly sku: string; readonly quantity: number }[];
}

export interface Answer {
  readonly statusCode: number;
  readonly text: string;
}

/** Starts it and fills shelves and wallets. `build`: another folder `dist` to run. */
export async function openShop(ground: Ground, build?: string): Promise<Shop> {
  const home = ground.folder();
  const ports = { coordinator: await freePort(), order: await freePort(), inventory: await freePort(), payment: await freePort() };
  const url = (name: keyof typeof ports) => `http://127.0.0.1:${ports[name]}`;
  const databases = {
    coordinator: await ground.database(),
    order: await ground.mariadbDatabase(),
    inventory: await ground.mariadbDatabase(),
    payment: await ground.mariadbDatabase(),
  };
  const keysFile = join(home, 'keys.json');
  const participants = { order: url('order'), inventory: url('inventory'), payment: url('payment') };
  const placeOf = (name: keyof typeof ports) => ({ port: ports[name], databaseUrl: databases[name].url, keys: { home } });
  const environments = {
    coordinator: coordinatorVariables({
      ...placeOf('coordinator'),
      name: 'bench-shop',
      home,
      participants,
    }),
    order: shopVariables('order', { ...placeOf('order'), coordinatorUrl: url('coordinator') }),
    inventory: shopVariables('inventory', placeOf('inventory')),
    payment: shopVariables('payment', placeOf('payment')),
  };
  for (const name of ['coordinator', 'inventory', 'payment', 'order'] as const) {
    const readyPath = name === 'coordinator' ? '/health/ready' : '/health';
    const env = environments[name];
    ground.started(await startApp({ name, env, port: ports[name], readyPath, home, build }));
  }
  const addProduct = async (sku: string, units: number) => {
    await put(`${url('order')}/products/${sku}`, { price: PRICE });
    await put(`${url('inventory')}/stock/${sku}`, { available: units });
  };
  for (let index = 0; index < GOODS; index += 1) await addProduct(`goods-${index}`, UNITS);
  for (let index = 0; index < WALLETS; index += 1) await put(`${url('payment')}/accounts/wallet-${index}`, { balance: BALANCE });
  const sales = directSales(participants, JSON.parse(readFileSync(keysFile, 'utf8')) as typeof participants);
  return { orderUrl: url('order'), coordinatorUrl: url('coordinator'), databases, ...sales };
}

/** The `index`th of endless purchases over the first `goods` of all goods, none of which is refused. */
export function purchaseOf(index: number, goods = GOODS): Purchase {
  return { account: `wallet-${(index * 7) % WALLETS}`, lines: [{ sku: `goods-${index % goods}`, quantity: 1 }] };
}

/** Places an order under a new key. */
export async function placeOrder(pool: Pool, mode: string, purchase: Purchase): Promise<Answer> {
  const headers = { 'content-type': 'application/json', 'idempotency-key': randomUUID() };
  const answer = await pool.request({ method: 'POST', path: '/orders', headers, body: JSON.stringify({ mode, ...purchase }) });
  return { statusCode: answer.statusCode, text: await answer.body.text() };
}

/** One order, until the shop says that it is confirmed. */
export function ordering(pool: Pool, pattern: 'tcc' | 'saga'): () => Promise<void> {
  let index = 0;
  return async () => {
    index += 1;
    const { statusCode, text } = await placeOrder(pool, pattern, purchaseOf(index));
    if (statusCode !== 201) throw new Error(`answered ${statusCode}: ${text.slice(0, 200)}`);
  };
}

function directSales(urls: { inventory: string; payment: string }, keys: typeof urls): Pick<Shop, 'sellDirectly' | 'sellByBranch'> {
  const inventory = new BranchCaller(urls.inventory, keys.inventory);
  const payment = new BranchCaller(urls.payment, keys.payment);
  return {
    async sellDirectly({ account, lines }) {
      const gid = randomUUID();
      await succeed(inventory, { gid, branch: 'stock', contract: 'inventory.deduct', op: 'action', payload: { lines } });
      await succeed(payment, { gid, branch: 'money', contract: 'payment.charge', op: 'action', payload: { account, amount: PRICE } });
    },
    async sellByBranch(pattern) {
      const [contract, forward, end] =
        pattern === 'tcc' ? (['inventory.reserve', 'try', 'confirm'] as const) : (['inventory.sell', 'prepare', 'commit'] as const);
      const call = { gid: randomUUID(), branch: 'stock', contract, payload: { lines: [{ sku: 'goods-0', quantity: 1 }] } };
      await succeed(inventory, { ...call, op: forward });
      await setTimeout(DECISION_MS);
      await succeed(inventory, { ...call, op: end });
    },
  };
}

async function succeed(participant: BranchCaller, call: BranchCallOptions): Promise<void> {
  const { status, text } = await participant.call(call);
  if (status >= 300) throw new Error(`answered ${status}: ${text}`);
}

async function put(url: string, body: object): Promise<void> {
  const answer = await request(url, { method: 'PUT', headers: { 'content-type': 'application/json' }, body: JSON.stringify(body) });
  const text = await answer.body.text();
  if (answer.statusCode >= 300) throw new Error(`${url} answered ${answer.statusCode}: ${text}`);
}
