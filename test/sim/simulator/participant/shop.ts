/**
 * The business data of the participants: pools of stock and money. Each has free, held and taken quantities; their sum never changes (C),
 * and none becomes negative.
 */
import { BusinessRejection } from '@assent/participant';
import type { Findings } from '../truth/index.js';
import type { LocalTransaction } from './local-database.js';

export interface Order {
  readonly pool: string;
  readonly quantity: number;
}

type Place = 'free' | 'held' | 'taken';

/** By op, the source and the destination of a quantity. */
const flows: Readonly<Record<string, readonly [Place, Place]>> = {
  action: ['free', 'taken'],
  compensate: ['taken', 'free'],
  try: ['free', 'held'],
  confirm: ['held', 'taken'],
  cancel: ['held', 'free'],
};

/** Work in the background reserves its quantity first, and uses the reservation at its end. */
const background: Readonly<Record<string, readonly [Place, Place]>> = {
  begin: ['free', 'held'],
  action: ['held', 'taken'],
  try: ['held', 'held'],
  undo: ['held', 'free'],
};

const places: readonly Place[] = ['free', 'held', 'taken'];

/** Moves a quantity for this op; a delivery moves none. Throws `BusinessRejection` if there is not enough. */
export function carryOut(tx: LocalTransaction, op: string, order: Order): void {
  if (op !== 'deliver') move(tx, flows[op], order);
}

/** A step of background work: its start, the end of an `action` or a `try`, or its undo. */
export function goOn(tx: LocalTransaction, step: string, order: Order): void {
  move(tx, background[step], order);
}

function move(tx: LocalTransaction, flow: readonly [Place, Place] | undefined, { pool, quantity }: Order): void {
  if (flow === undefined) throw new Error('the shop does not know this op');
  const [from, to] = flow.map((place) => `${pool} ${place}`) as [string, string];
  const left = tx.read(from) - quantity;
  if (left < 0 && flow[0] === 'free') throw new BusinessRejection('SOLD_OUT', `there is not enough in ${pool}`);
  tx.write(from, left);
  tx.write(to, tx.read(to) + quantity);
}

export class Stock {
  private readonly pools = new Map<string, number>();

  constructor(private readonly findings: Findings) {}

  fill(cells: Map<string, number>, pool: string, quantity: number): void {
    this.pools.set(pool, quantity);
    cells.set(`${pool} free`, quantity);
  }

  /** C: totals are conserved and no quantity is negative, between any two local transactions. */
  judge(cells: ReadonlyMap<string, number>, pool: string): void {
    const total = this.pools.get(pool) ?? 0;
    let sum = 0;
    for (const place of places) {
      const amount = cells.get(`${pool} ${place}`) ?? 0;
      sum += amount;
      if (amount < 0) this.findings.add('C', '', `${pool} holds ${amount} ${place}`);
    }
    if (sum !== total) this.findings.add('C', '', `${pool} holds ${sum} in total instead of ${total}`);
  }

  /** C at the end: nothing is still held. */
  judgeEnd(cells: ReadonlyMap<string, number>, pool: string): void {
    const held = cells.get(`${pool} held`) ?? 0;
    if (held !== 0) this.findings.add('C', '', `${pool} still holds ${held}, although every transaction has ended`);
  }
}
