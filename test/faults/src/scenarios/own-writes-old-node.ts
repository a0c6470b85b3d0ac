/** A node of 0.7.0 takes over orders that use `commitWith`, and refuses a new one, as during a rolling upgrade or a downgrade. */
import { readFileSync } from 'node:fs';
import { until } from '../../../support/until.js';
import { type Findings, unmeasured } from '../findings.js';
import { audit, type Customer, fill, OwnWritesStack, send, servers, type Trap, untilAllFinished } from '../own-writes/index.js';
import { PreviousBuild, type ServiceProcess } from '../stack/index.js';
import { type Scenario, whyMissing } from './scenario.js';

const RELEASE = 'fa48554d';
const HOLDINGS = { units: { tea: 100 }, cents: { ada: 100_000 } };

/** The current node always dies at this moment. An instance that survives it sends its submit to the old node. */
interface Takeover extends Pick<Trap, 'moment' | 'when'> {
  /** It travels in the requests, so it must not contain the name of a moment. */
  readonly id: string;
  readonly instance: 'dies' | 'survives';
}

const TAKEOVERS: readonly Takeover[] = [
  { id: 'committed', moment: 'COMMIT', when: 'after', instance: 'dies' },
  { id: 'rolled-back', moment: 'COMMIT', when: 'before', instance: 'dies' },
  { id: 'reported', moment: 'submit', when: 'before', instance: 'survives' },
];

async function buy(instance: ServiceProcess, id: string): Promise<Customer> {
  const order = { id, account: 'ada', sku: 'tea', quantity: 1, cents: 500 };
  const customer = { order, answers: [] };
  await send(instance, customer);
  return customer;
}

async function takeOver(stack: OwnWritesStack, takeover: Takeover): Promise<Customer> {
  const [current, old] = stack.processes.coordinator as [ServiceProcess, ServiceProcess];
  const instance = stack.processes.order[0]!;
  await old.stop();
  await Promise.all([current, instance].filter(({ isRunning }) => !isRunning).map((one) => one.start()));
  const victims = takeover.instance === 'dies' ? [current, instance] : [current];
  stack.tripwires.traps.add({ ...takeover, strike: () => Promise.all(victims.map((one) => one.killHard())).then(() => 'cut') });
  const customer = await buy(instance, takeover.id);
  await until('the current node is dead', () => !current.isRunning, { details: () => JSON.stringify(customer.answers) });
  await old.start();
  await untilAllFinished(stack);
  return customer;
}

async function runIn(stack: OwnWritesStack): Promise<Findings> {
  await stack.start();
  await fill(stack, HOLDINGS);
  const startedAtMs = performance.now();
  const customers: Customer[] = [];
  for (const takeover of TAKEOVERS) customers.push(await takeOver(stack, takeover));
  const instance = stack.processes.order[0]!;
  const refused = await buy(instance, 'refused');
  const seconds = Math.round((performance.now() - startedAtMs) / 1_000);
  const stored = (await stack.query('order', 'SELECT id FROM placed_order ORDER BY id')).map(({ id }) => String(id)).join();
  const remarks = [
    ...(stored === 'committed,reported' ? [] : [`The stored orders are: ${stored}`]),
    ...refused.answers.filter(({ text }) => !text.includes('0.8.0')).map(({ text }) => `No upgrade was requested: ${text}`),
    ...(readFileSync(instance.logFile, 'utf8').match(/.*refuses to follow.*/) ?? []),
  ];
  // The audit repeats each order, which only the current node accepts.
  const [current, old] = stack.processes.coordinator as [ServiceProcess, ServiceProcess];
  await old.stop();
  await current.start();
  const orders = customers.length + 1;
  const harms = { 'coordinator killed': TAKEOVERS.length };
  return {
    audit: await audit(stack, HOLDINGS, [...customers, refused], remarks),
    figures: { ...unmeasured, orders, seconds, underFault: orders, harms, repeats: 0, refusals: {} },
  };
}

export const ownWritesOldNode: Scenario = {
  name: 'own-writes-old-node',
  title: 'A node of 0.7.0 takes over orders that use commitWith, and refuses a new one',
  unable() {
    if (PreviousBuild.released() === null) return 'it needs the history of the repository';
    return whyMissing('postgres');
  },
  async run() {
    const build = PreviousBuild.make(RELEASE);
    const stack = new OwnWritesStack(await servers.postgres.start(), 'placed-row', [undefined, build.dist]);
    return runIn(stack).finally(() => stack.stop().then(() => build.remove()));
  },
};
