/**
 * Records the metrics by business flow, which is the name of a transaction. Users choose these names and those of contracts, so `Frequent`
 * bounds their series. All counters of a flow appear together at 0, so that Prometheus sees its first abort as an increase.
 */
import type { BranchCall } from '@assent/engine';
import { type AbortKind, abortKindOf, abortKinds, inlineStepNameOf, type Outcome, type TransactionView } from '@assent/protocol';
import type { Registry } from 'prom-client';
import { flowMetrics, MAX_FLOW_STEPS, MAX_FLOWS } from './catalogue.js';
import { Frequent } from './frequent.js';
import { counter, histogram, OTHER, Series } from './instruments.js';

/** Histogram buckets in seconds. A flow may wait for a person, so they reach up to a week. */
const FLOW_SECONDS = [0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 30, 60, 300, 1_800, 7_200, 86_400, 604_800];
const OUTCOMES = ['committed', 'aborted'] as const;

const hasInvalidPayload = ({ decision }: TransactionView) => decision?.reason?.code === 'payload_invalid';

class Flow {
  started = 0;
  failures = 0;
  invalidPayloads = 0;
  readonly finished = { committed: 0, aborted: 0 };
  readonly aborts: Record<AbortKind, number> = { rejection: 0, deadline: 0, error: 0, operator: 0 };
  readonly durations: Readonly<Record<(typeof OUTCOMES)[number], Series>>;

  constructor(readonly name: string) {
    this.durations = { committed: new Series([name, 'committed'], FLOW_SECONDS), aborted: new Series([name, 'aborted'], FLOW_SECONDS) };
  }
}

/** The calls of one op of one step in one flow. */
class Step {
  readonly calls: Record<Outcome['kind'], number> = { succeeded: 0, pending: 0, rejected: 0, unknown: 0 };

  constructor(readonly labels: Readonly<Record<'flow' | 'participant' | 'contract' | 'step' | 'op', string>>) {}
}

export class FlowMetrics {
  readonly #flows = new Frequent<Flow>(MAX_FLOWS);
  readonly #steps = new Frequent<Step>(MAX_FLOW_STEPS);
  #otherFlows: Flow | undefined;
  #otherSteps: Step | undefined;

  constructor(registry: Registry) {
    const flows = () => [...this.#flows.values(), ...(this.#otherFlows ? [this.#otherFlows] : [])];
    counter(registry, flowMetrics.started, (write) => {
      for (const { name, started } of flows()) write({ flow: name }, started);
    });
    counter(registry, flowMetrics.finished, (write) => {
      for (const { name, finished } of flows()) for (const outcome of OUTCOMES) write({ flow: name, outcome }, finished[outcome]);
    });
    counter(registry, flowMetrics.aborts, (write) => {
      for (const { name, aborts } of flows()) for (const cause of abortKinds) write({ flow: name, cause }, aborts[cause]);
    });
    counter(registry, flowMetrics.failures, (write) => {
      for (const { name, failures } of flows()) write({ flow: name }, failures);
    });
    counter(registry, flowMetrics.invalidPayloads, (write) => {
      for (const { name, invalidPayloads } of flows()) write({ flow: name }, invalidPayloads);
    });
    histogram(registry, flowMetrics.duration, () => flows().flatMap(({ durations }) => Object.values(durations)));
    counter(registry, flowMetrics.calls, (write) => {
      for (const { labels, calls } of [...this.#steps.values(), ...(this.#otherSteps ? [this.#otherSteps] : [])])
        for (const [outcome, count] of Object.entries(calls)) write({ ...labels, outcome }, count);
    });
  }

  started(name: string): void {
    this.#flowOf(name).started += 1;
  }

  /** A service that is down cannot cancel either, so the transactions that it fails do not finish until it is back. */
  aborting(view: TransactionView): void {
    const cause = abortKindOf(view);
    if (cause === 'deadline' || (cause === 'error' && !hasInvalidPayload(view))) this.#flowOf(view.name).failures += 1;
  }

  finished(view: TransactionView): void {
    const flow = this.#flowOf(view.name);
    const outcome = view.status === 'aborted' ? 'aborted' : 'committed';
    const cause = abortKindOf(view);
    flow.finished[outcome] += 1;
    if (cause !== null) flow.aborts[cause] += 1;
    if (cause === 'error' && hasInvalidPayload(view)) flow.invalidPayloads += 1;
    if (view.finishedAtMs !== null) flow.durations[outcome].observe((view.finishedAtMs - view.createdAtMs) / 1_000);
  }

  /** A branch with URLs has no contract, and its URLs may contain ids or secrets, so only its participant identifies it. */
  called(flow: string, { endpoint, branch, op }: BranchCall, participant: string, outcome: Outcome): void {
    const contract = 'contract' in endpoint ? endpoint.contract : '';
    // All inline steps of a saga have the contract of its function.
    const step = op === 'run' || op === 'undo' ? inlineStepNameOf(branch) : '';
    const key = `${flow}\n${contract || participant}\n${step}\n${op}`;
    const counted = this.#steps.use(key, () => new Step({ flow, participant, contract, step, op })) ?? this.#overflowOfSteps();
    counted.calls[outcome.kind] += 1;
  }

  #flowOf(name: string): Flow {
    const own = name === OTHER ? undefined : this.#flows.use(name, () => new Flow(name));
    if (own !== undefined) return own;
    this.#otherFlows ??= new Flow(OTHER);
    return this.#otherFlows;
  }

  #overflowOfSteps(): Step {
    this.#otherSteps ??= new Step({ flow: OTHER, participant: OTHER, contract: OTHER, step: OTHER, op: OTHER });
    return this.#otherSteps;
  }
}
