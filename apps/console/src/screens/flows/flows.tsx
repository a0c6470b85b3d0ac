/** The Flows screen: the health of each business flow on all nodes, for the last minutes or the last day. */
import { Link } from 'wouter';
import { useParameters } from '../../data/address.js';
import { useLive } from '../../data/live.js';
import type { Flows } from '../../data/types.js';
import { Answer } from '../../parts/panels.js';
import { Table } from '../../parts/table.js';
import { Moment } from '../../parts/text.js';
import { COLUMNS, FlowRow } from './flow-row.js';

const PERIODS = { recent: 'Last 10 minutes', day: 'Last 24 hours' } as const;
/** The nodes report this often. */
const POLL_MS = 3_000;

export function FlowsScreen() {
  const period = useParameters().get('period') === 'day' ? 'day' : 'recent';
  const flows = useLive<Flows>(`v1/flows?period=${period}`, POLL_MS);
  return (
    <>
      <header className="head">
        <h1>Flows</h1>
        <nav className="tabs" aria-label="Periods">
          {Object.entries(PERIODS).map(([name, title]) => (
            <Link key={name} href={`/flows?period=${name}`} aria-current={period === name ? 'true' : undefined}>
              {title}
            </Link>
          ))}
        </nav>
        {flows.data !== undefined && (
          <span className="asof">
            all coordinators, from <Moment at={flows.data.from} asOf={flows.data.asOf} to="minute" /> to <Moment at={flows.data.asOf} />
          </span>
        )}
      </header>
      <Answer query={flows}>{(found) => <FlowTable flows={found} />}</Answer>
    </>
  );
}

function FlowTable({ flows: { items, asOf } }: { readonly flows: Flows }) {
  return (
    <section className="panel flows">
      {items.length === 0 ? (
        <p className="note">No flow has been seen in this period. Transactions appear here under their names, such as “checkout”.</p>
      ) : (
        <Table label="Flows" columns={COLUMNS}>
          {items.map((flow) => (
            <FlowRow key={JSON.stringify(flow.name)} flow={flow} asOf={asOf} />
          ))}
        </Table>
      )}
    </section>
  );
}
