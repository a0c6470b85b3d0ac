/** Shows the playground's stock and money totals, to prove that nothing was lost and that each unit sold was paid for exactly once. */
import { useQuery } from '@tanstack/react-query';
import { useRefusal } from '../../data/allowed.js';
import { useLive, useMe } from '../../data/live.js';
import { request } from '../../data/server.js';
import type { Participants, Transaction } from '../../data/types.js';
import { Answer, Panel, Pill } from '../../parts/panels.js';
import { count } from '../../parts/text.js';
import { areConsistent, type Holdings, rereadAfterMs } from './holdings.js';
import { PRICE } from './order.js';

/** `after` is the gid of the order that has just finished, or `null` before the first order. The totals are reloaded when it changes. */
export function Totals({ after }: { readonly after: string | null }) {
  const participants = useLive<Participants>('v1/participants').data?.items;
  const isPaused = participants?.some(({ name, pause }) => name === 'playground' && pause !== null);
  const refusal = useRefusal('admin') ?? (isPaused ? 'The totals cannot be read while the participant playground is paused.' : null);
  // False until the role is known.
  const mayBegin = useMe()?.role === 'admin';
  const totals = useQuery({
    enabled: mayBegin && isPaused === false,
    queryKey: ['playground totals', after],
    queryFn: ({ signal }) => readTotals(signal),
    gcTime: 0,
    refetchOnWindowFocus: false,
    // While another order is in progress, goods and money do not match, and are read again.
    refetchInterval: ({ state }) => rereadAfterMs(state),
  });
  return (
    <Panel title="Totals" more="read after each transaction">
      {refusal === null ? <Answer query={totals}>{(holdings) => <Sums {...holdings} />}</Answer> : <p className="hint">{refusal}</p>}
    </Panel>
  );
}

const inMoney = (minor: number) => (minor / 100).toLocaleString('en', { minimumFractionDigits: 2 });

function Sums({ stock, money }: Holdings) {
  const holds = areConsistent({ stock, money });
  return (
    <div className="totals">
      <p>
        Goods <b>{count(stock.initial)}</b> = {count(stock.free)} in stock + {count(stock.held)} reserved + <b>{count(stock.spent)} sold</b>
      </p>
      <p>
        Money <b>{inMoney(money.initial)}</b> = {inMoney(money.free)} in the wallet + {inMoney(money.held)} reserved +{' '}
        <b>{inMoney(money.spent)} paid</b>
      </p>
      <p>
        {count(stock.spent)} sold × {inMoney(PRICE)} = {inMoney(money.spent)} paid{' '}
        <Pill sign={holds ? { tone: 'good', shape: 'good', word: 'holds' } : { tone: 'wait', shape: 'wait', word: 'does not hold yet' }} />
      </p>
    </div>
  );
}

/** Each wait ends long before the console gives up on its request. */
const WAIT_MS = 3_000;

/**
 * Reads the totals by running a transaction, because the console cannot call the participant directly. While the participant is starting,
 * this keeps waiting for the same transaction, up to its deadline, instead of starting more.
 */
async function readTotals(signal: AbortSignal): Promise<Holdings> {
  const branches = [{ id: 'totals', contract: 'playground.totals', compensate: 'none', payload: {} }];
  // The coordinator keeps transactions with this name out of the flows.
  const body = { name: 'playground totals', pattern: 'saga', policy: 'standard', branches, wait: 'final', timeoutMs: WAIT_MS };
  let tx = await request<Transaction>('v1/transactions', { body, signal });
  while (tx.status !== 'committed' && tx.status !== 'aborted')
    tx = await request(`v1/transactions/${tx.gid}/wait?until=final&timeoutMs=${WAIT_MS}`, { signal });
  const result = tx.branches[0]?.forward?.result;
  if (result === undefined) throw new Error('The playground does not respond. It may still be starting.');
  return result as Holdings;
}
