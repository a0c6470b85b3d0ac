/** Checks the sagas that race and continue (L): each command reaches the function once and in order, and no successor is lost. */
import { continuedAs, isFinal, type Transaction } from '@assent/protocol';
import type { SubscriptionPlan } from '../participant/subscription.js';
import type { Durable } from './durable.js';

/** The stored sagas of a chain, from the first to the latest. */
function chainOf(durable: Durable, gid: string | undefined): readonly Transaction[] {
  const tx = gid === undefined ? null : durable.state(gid);
  return tx === null ? [] : [tx, ...chainOf(durable, continuedAs(tx))];
}

const planOf = ({ definition }: Transaction) => JSON.parse(definition.code!.payload) as SubscriptionPlan;
const signalsOf = ({ definition }: Transaction) => definition.code!.signals?.map(({ id }) => id) ?? [];

/** Describes what is wrong with a chain to which these commands were acknowledged. */
export function faultsOfChain(durable: Durable, first: string, acknowledged: Iterable<string>): readonly string[] {
  const chain = chainOf(durable, first);
  const last = chain.at(-1);
  if (last === undefined) return [];
  const arrived = [...new Set([...chain.flatMap(signalsOf), ...acknowledged])].join();
  const kept = [...planOf(last).read, ...signalsOf(last)].join();
  const handedOver = chain.findLastIndex((tx) => continuedAs(tx) !== undefined && isFinal(tx.status)) + 1;
  const pointedTo = chain[0]!.definition.code!.latest?.number ?? 1;
  return [
    arrived !== kept && `the commands ${arrived} have arrived, but ${kept} are read or waiting`,
    handedOver >= chain.length && 'a saga has finished without its successor',
    pointedTo <= handedOver && `the first saga points to saga ${pointedTo}, which has finished its hand-over`,
  ].filter((fault) => fault !== false);
}
