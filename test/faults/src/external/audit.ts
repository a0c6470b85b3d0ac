/** Compares the transaction of each order with the provider's books. */
import { EXTERNAL_OUTCOME_UNKNOWN, type TransactionView } from '@assent/protocol';
import type { Outage } from './harms.js';
import type { Order } from './orders.js';
import type { Account } from './provider.js';

/** Everything that is known of an order that has ended or is parked. */
export interface Evidence {
  readonly order: Order;
  readonly view: Pick<TransactionView, 'status' | 'mixed' | 'createdAtMs' | 'branches'>;
  readonly account: Account;
  /** How often its try or action has started, even if the request has not reached the provider. */
  readonly runs: number;
  /** Whether its customer was told that it has committed. */
  readonly isConfirmed: boolean;
}

export interface Circumstances {
  readonly isIdempotent: boolean;
  readonly outages: readonly Outage[];
}

const EFFECTS = {
  tcc: { begun: 'authorize', paid: 'authorize capture', undone: 'authorize void' },
  saga: { begun: 'charge', paid: 'charge', undone: 'charge refund' },
};

export function endOf({ view }: Evidence): 'committed' | 'aborted' | 'parked' {
  return view.status === 'committed' || view.status === 'aborted' ? view.status : 'parked';
}

export function violationsOf(evidence: Evidence, circumstances: Circumstances): string[] {
  const { order, view, account, isConfirmed } = evidence;
  const end = endOf(evidence);
  const { begun, paid, undone } = EFFECTS[order.pattern];
  const allowed = { committed: [paid], aborted: ['', undone], parked: ['', begun] }[end];
  const effects = [...account.payments.values()].map((ops) => ops.join(' ')).join(', ');
  const requests = account.forwards.length;
  const faults = [
    !allowed.includes(effects) && `the provider did [${effects}]`,
    !circumstances.isIdempotent && requests > 1 && `its payment has reached the provider ${requests} times`,
    view.mixed && 'its outcome is mixed',
    isConfirmed && end !== 'committed' && 'its customer was told that it has committed',
    order.isSoldOut && end === 'committed' && 'its goods are sold out',
    end === 'parked' && !namesKey(evidence) && 'no parked branch names its key',
    end === 'parked' &&
      circumstances.isIdempotent &&
      !isLateDecline(evidence, circumstances) &&
      `no decline has followed an unknown outcome (${evidence.runs} runs, ${requests} requests, declined: ${account.hasDeclined})`,
  ];
  return faults.flatMap((fault) => (fault === false ? [] : `${order.id} is ${end}, but ${fault}`));
}

function namesKey({ view, account }: Evidence): boolean {
  const parked = view.branches.find(({ attention }) => attention === 'parked');
  const problem = (parked?.end ?? parked?.forward)?.problem;
  const [, named] = /the key ([0-9a-f-]{36})/.exec(problem?.message ?? '') ?? [];
  return problem?.code === EXTERNAL_OUTCOME_UNKNOWN && named !== undefined && account.forwards.every(({ key }) => key === named);
}

/**
 * If the handler has run only once, an outage must have stopped an earlier run before its handler. The other reason to park an
 * idempotent branch, an outcome that stays unknown for an hour, cannot arise in a run of minutes.
 */
function isLateDecline({ view, account, runs }: Evidence, { outages }: Circumstances): boolean {
  const [first] = account.forwards;
  if (first === undefined || !account.hasDeclined) return false;
  return runs > 1 || outages.some(({ fromMs, untilMs }) => fromMs <= first.atMs && view.createdAtMs <= untilMs);
}
