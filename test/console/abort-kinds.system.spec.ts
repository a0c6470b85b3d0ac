/** Every pattern with every cause of an abort has the same kind in the client's view, the search, the console, the metric and the alert. */
import { execFile } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { promisify } from 'node:util';
import { type AbortOptions, AssentClient, type BeginRequest, GlobalTransaction } from '@assent/client';
import { BusinessRejection } from '@assent/context';
import type { AbortKind } from '@assent/protocol';
import { ConflictException } from '@nestjs/common';
import { testFolder } from '../e2e/support/coordinators.js';
import { refusal } from '../e2e/support/scripted-participant.js';
import { findProgram } from '../support/programs.js';
import { until } from '../support/until.js';
import { captureWarnings } from '../support/warnings.js';
import { describeInBrowser, type Seat, START_WITHIN_MS, Stage } from './support/stage.js';

/** Causes one abort of a transaction with this name. */
type Cause = (name: string) => Promise<unknown>;
type Row = readonly [name: string, kind: AbortKind, cause: Cause];

const WAIT = { wait: 'final', timeoutMs: 120_000 } as const;
const ANSWERS = {
  refuses: refusal('NO_FUNDS', 'ada cannot pay'),
  invalid: refusal('payload_invalid', 'quantity must be positive'),
  fails: { status: 500 },
  hangs: { status: 202 },
};
const IN_CONSOLE = {
  rejection: 'All branches agree',
  operator: 'All branches agree',
  error: 'Aborted by an error',
  deadline: 'Aborted by a deadline',
};

let stage: Stage;
let client: AssentClient;

const options = (name: string) => ({ gid: name, name, policy: 'once' });
const byOperator: Cause = (gid) => stage.post(`/v1/transactions/${gid}/actions/abort`, { reason: 'test' }, stage.keys.ada);

/** The causes of a transaction that the coordinator drives. `calling` builds one that calls this contract. */
function coordinatorDriven(title: string, calling: (contract: string) => Omit<BeginRequest, 'name'>): Row[] {
  const begin = (name: string, answer: keyof typeof ANSWERS, deadlineMs?: number) =>
    client.begin({ ...options(name), ...calling(`payment.${answer}`), deadlineMs });
  return [
    [`${title}.refused`, 'rejection', (name) => begin(name, 'refuses')],
    [`${title}.failed-call`, 'error', (name) => begin(name, 'fails')],
    [`${title}.late`, 'deadline', (name) => begin(name, 'hangs', 50)],
    [`${title}.by-operator`, 'operator', (name) => begin(name, 'hangs').then(() => byOperator(name))],
  ];
}

function initiatorDriven(pattern: 'tcc' | 'xa' | 'message'): Row[] {
  const content =
    pattern === 'message' ? { branches: [{ contract: 'payment.mail' }], checkBack: { contract: 'payment.refuses' } } : { branches: [] };
  const begin = (name: string, deadlineMs?: number) =>
    client.begin({ ...options(name), ...content, pattern, driver: 'initiator', deadlineMs });
  const abort = (stated: AbortOptions) => (name: string) => begin(name).then(() => client.abort(name, 'test', stated));
  return [
    [`own-${pattern}.refused`, 'rejection', abort({ kind: 'rejection' })],
    [`own-${pattern}.failed`, 'error', abort({ error: new TypeError('a bug') })],
    // A deadline never aborts a message. It asks the sender, whose answer does.
    [`own-${pattern}.late`, pattern === 'message' ? 'rejection' : 'deadline', (name) => begin(name, 50)],
    [`own-${pattern}.requested`, 'operator', abort({})],
    [`own-${pattern}.by-operator`, 'operator', (name) => begin(name).then(() => byOperator(name))],
  ];
}

type Work = (gid: string) => Promise<unknown>;
type Run = (name: string, work: Work, more?: { readonly deadlineMs?: number; readonly policy?: string }) => Promise<unknown>;

const inCallback: Run = (name, work, more) => client.globalTransaction(name, ({ gid }) => work(gid), { policy: 'once', ...more });

const inMethod: Run = (name, work, more) => {
  class Orders {
    readonly assent = client;

    @GlobalTransaction({ name, policy: 'once', idempotencyKey: false, ...more })
    place() {
      return work(this.assent.current().gid);
    }
  }
  return new Orders().place();
};

function functionDriven(title: string, run: Run): Row[] {
  const after = (work: Work, more?: Parameters<Run>[2]) => (name: string) => expect(run(name, work, more)).rejects.toThrow();
  const throwing = (error: Error) => after(() => Promise.reject(error));
  return [
    [`${title}.refused-try`, 'rejection', after(() => client.try('payment.refuses', {}, WAIT))],
    [`${title}.own-refusal`, 'rejection', throwing(new BusinessRejection('LIMIT', 'over the limit'))],
    [`${title}.http-409`, 'rejection', throwing(new ConflictException('declined'))],
    [`${title}.bug`, 'error', throwing(new TypeError('a bug'))],
    [`${title}.failed-try`, 'error', after(() => client.try('payment.fails', {}, { timeoutMs: 100 }), { policy: 'standard' })],
    [`${title}.late`, 'deadline', after((gid) => client.wait(gid, 'final', WAIT.timeoutMs), { deadlineMs: 50 })],
    [`${title}.by-operator`, 'operator', after(byOperator)],
  ];
}

const TABLE: readonly Row[] = [
  ...(['saga', 'tcc', 'xa'] as const).flatMap((pattern) =>
    coordinatorDriven(pattern, (contract) => ({ pattern, branches: [{ contract }] })),
  ),
  ...coordinatorDriven('code', (contract) => ({ pattern: 'saga', branches: [], code: { contract, payload: {} } })),
  ...(['tcc', 'xa', 'message'] as const).flatMap(initiatorDriven),
  ...functionDriven('callback', inCallback),
  ...functionDriven('method', inMethod),
];

async function metrics(): Promise<string> {
  return (await fetch(`${stage.assent.url}/metrics`, { headers: { 'x-api-key': stage.keys.eve } })).text();
}

const counted = (line: string) => until(`the metrics have ${line}`, async () => (await metrics()).includes(`${line}\n`));

/** Gives the coordinator's metrics to the shipped rules. Fails unless the alert fires for exactly these flows. */
async function expectAlertsFor(flows: readonly string[]): Promise<void> {
  const samples = [...(await metrics()).matchAll(/^(assent_flow_\w+_total\{.*\}) (\d+)$/gm)];
  const firing = {
    expr: 'count by (flow) (ALERTS{alertname="AssentFlowAborting",alertstate="firing"})',
    eval_time: '3m',
    exp_samples: flows.map((flow) => ({ labels: `{flow="${flow}"}`, value: 1 })),
  };
  const input = samples.map(([, series, value]) => ({ series, values: `${value}x3` }));
  const tests = [{ interval: '1m', input_series: input, promql_expr_test: [firing] }];
  const folder = testFolder();
  const file = join(folder.path, 'test.json');
  writeFileSync(file, JSON.stringify({ rule_files: [resolve('deploy/prometheus/alerts.yml')], tests }));
  const { stdout } = await promisify(execFile)(findProgram('promtool')!, ['test', 'rules', file]).finally(() => folder.remove());
  expect(stdout).toContain('SUCCESS');
}

captureWarnings('has no database that Assent can see');

describeInBrowser('the kind of an abort', () => {
  let seat: Seat;
  beforeAll(async () => {
    stage = await Stage.start();
    client = new AssentClient({ baseUrl: stage.assent.url, key: stage.keys.root });
    for (const [name, answer] of Object.entries(ANSWERS))
      for (const op of ['action', 'try', 'prepare', 'next', 'check']) stage.payment.on(`payment.${name}`, op, () => answer);
    await stage.post('/v1/policies', { name: 'once', reason: 'tests', forwardAttempts: 1, forwardTimeoutMs: 30_000, deadlineMs: 60_000 });
    seat = await stage.signedIn(stage.keys.ada);
  }, START_WITHIN_MS);
  afterAll(async () => {
    await client.close();
    await stage.stop();
  });

  it.each(TABLE)('of %s is %s', async (name, kind, cause) => {
    await cause(name);
    const { gid } = (await client.list({ name })).items[0]!;
    const ended = await client.wait(gid, 'final', WAIT.timeoutMs);
    expect(ended).toMatchObject({ status: 'aborted', cause: { kind } });
    const found = await fetch(`${stage.assent.url}/v1/transactions?name=${name}&abortedBy=${kind}`, {
      headers: { 'x-api-key': stage.keys.eve },
    });
    expect(await found.json()).toMatchObject({ items: [{ gid }] });
    await counted(`assent_flow_aborts_total{flow="${name}",cause="${kind}"} 1`);
    // As a link of the console does, which costs a third of loading the page again.
    await seat.page.evaluate(`history.pushState(null, '', '/console/transactions/${gid}')`);
    await seat.page.locator('.head .ids').getByText(gid, { exact: true }).waitFor();
    await seat.page.getByRole('region', { name: 'State' }).getByText(IN_CONSOLE[kind]).waitFor();
  });

  (findProgram('promtool') === null ? it.skip : it)(
    'fires the alert for errors and deadlines, even before their rollback, but not for a few invalid requests',
    async () => {
      const invalid = () => client.try('payment.invalid', {}, WAIT);
      const broken = () => Promise.reject(new TypeError('fetch failed'));
      for (const [name, count, work] of [
        ['three-invalid', 3, invalid],
        ['twelve-invalid', 12, invalid],
        ['twelve-failed', 12, broken],
      ] as const) {
        await Promise.allSettled(Array.from({ length: count }, () => inCallback(name, work)));
        await counted(`assent_flow_aborts_total{flow="${name}",cause="error"} ${count}`);
      }
      stage.payment.on('payment.down', 'try', () => ANSWERS.fails);
      stage.payment.on('payment.down', 'cancel', () => ANSWERS.fails);
      await client.tcc('cannot-cancel', { policy: 'once' }).branch('payment.down', {}).run();
      await counted('assent_flow_failures_total{flow="cannot-cancel"} 1');
      const failing = TABLE.filter(([, kind]) => kind === 'error' || kind === 'deadline').map(([name]) => name);
      await expectAlertsFor([...failing, 'twelve-invalid', 'twelve-failed', 'cannot-cancel']);
    },
  );
});
