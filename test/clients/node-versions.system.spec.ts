/** Which services take batches. The check reads Node's internals, so it runs on each version, with and without context frames. */

import { allLinesOf, batchRequest, callThat } from '../../libs/participant/test/support/batches.js';
import { callAt } from '../../libs/participant/test/support/plain-pools.js';
import { describeInMatrix } from '../support/databases.js';
import { markedFor } from '../support/left-out.js';
import { findProgram } from '../support/programs.js';
import { Tenants, WITH_CONTEXT } from './support/tenants.js';

const WITHOUT_CONTEXT = [
  'Nest on Fastify that excludes /assent',
  'Nest on Express with nestjs-cls',
  'Express with OpenTelemetry',
  'Hono',
  'Hono inside a store of the whole process',
];
/** Node 24 uses context frames by default, and Node 20 has none. */
const RUNTIMES = ['node', 'node-24'];
const FURTHER_RUNTIMES = ['node-22', 'node-22 --experimental-async-context-frame', 'node-24 --no-async-context-frame', 'node-26'];

const historyOf = (tenant: string) => ({ payload: { tenant }, steps: {}, journal: [] });
const single = { gid: 'g', contract: 'flows.job', op: 'run', branch: 'work', payload: historyOf('ada') };
const batch = ['ada', 'bob'].map((gid) => callThat('succeed', { gid, body: JSON.stringify(historyOf(gid)) }));

async function expectSingleCalls(url: string): Promise<void> {
  const refusal = await fetch(batchRequest(url, batch));
  expect([refusal.status, await refusal.text()]).toEqual([400, expect.stringContaining('takes no batches')]);
  const { body, headers } = await callAt(url, single);
  expect([body, headers['assent-batches']]).toEqual(['ada', undefined]);
}

for (const runtime of [...RUNTIMES, ...FURTHER_RUNTIMES]) {
  const [name = '', ...flags] = runtime.split(' ');
  const node = name === 'node' ? process.execPath : findProgram(name);
  const isFurther = FURTHER_RUNTIMES.includes(runtime);
  const describeAtHand = isFurther ? describeInMatrix : describe;
  const describeWithout = isFurther ? markedFor('all', describe.skip) : describe.skip;

  (node === null ? describeWithout : describeAtHand)(`on ${runtime}`, () => {
    let tenants: Tenants;
    beforeAll(() => {
      tenants = new Tenants([...WITH_CONTEXT, ...WITHOUT_CONTEXT], node!, flags);
      return tenants.listening();
    });
    afterAll(() => tenants.kill());

    it.each(WITH_CONTEXT)('%s takes only single calls, and warns once', async (service) => {
      await expectSingleCalls(tenants.urls[service]!);
      await tenants.until(() => tenants.warnings.length > 0);
      expect(tenants.warnings.splice(0)).toEqual([expect.stringContaining('Exclude /assent')]);
    });

    it.each(WITHOUT_CONTEXT)('%s keeps its batches', async (service) => {
      const url = tenants.urls[service]!;
      // Later rounds reuse the connections.
      for (let round = 0; round < 3; round += 1) {
        expect(await callAt(url, single)).toMatchObject({ body: 'ada', headers: { 'assent-batches': '1' } });
        expect(await allLinesOf(await fetch(batchRequest(url, batch)))).toMatchObject([{ body: '"ada"' }, { body: '"bob"' }]);
      }
      expect(tenants.warnings).toEqual([]);
    });
  });
}
