/** Transactions whose participants answer more than a row of the database, or one packet to it, holds. */
import { randomUUID } from 'node:crypto';
import { describeOn, inMatrix, mariadb, mysqlServer, postgres, type TestServer } from '../support/databases.js';
import { startMariadb } from '../support/mariadb.js';
import { until } from '../support/until.js';
import { type Answer, runsOnPostgres, startCoordinator, testFolder } from './support/coordinators.js';
import { ScriptedParticipant } from './support/scripted-participant.js';

interface Step {
  readonly result?: unknown;
  readonly resultLeftOut?: true;
}

/** Runs a saga of so many steps that answer so many kilobytes of JSON each, and returns it as it is read afterwards. */
async function run(databaseUrl: string, steps: number, kilobytes: number): Promise<{ readonly read: Answer; readonly forward: Step[] }> {
  const folder = testFolder();
  const participant = await ScriptedParticipant.start();
  // A write must fit into the lease, and a busy machine needs more than the default to escape the quotes of a full row.
  const environment = { ASSENT_DATABASE_URL: databaseUrl, ASSENT_MAX_PAYLOAD_BYTES: '1048576', ASSENT_LEASE_MS: '120000' };
  const node = await startCoordinator(folder, { ...environment, ASSENT_PARTICIPANTS: `inventory=${participant.url}` });
  participant.key = node.key('inventory');
  const body = { lines: Array.from({ length: kilobytes * 64 - 8 }, () => 'it\'s "tea"').map((text) => text.slice(0, 11)) };
  participant.on('inventory.count', 'action', () => ({ status: 200, body }));
  const gid = randomUUID();
  const branches = Array.from({ length: steps }, (_, index) => ({ id: `step-${index}`, contract: 'inventory.count' }));
  const saga = { gid, pattern: 'saga', branches };
  await node.post('/v1/transactions', saga);
  // The coordinator limits each wait, and a slow machine needs several.
  const wait = () => node.get(`/v1/transactions/${gid}/wait?until=final&timeoutMs=60000`);
  await until('the saga ends', async () => (await wait()).body.status !== 'active');
  const read = await node.get(`/v1/transactions/${gid}`);
  await node.stop();
  await participant.stop();
  folder.remove();
  const shown = read.body as unknown as { readonly branches?: readonly { readonly forward: Step }[] };
  return { read, forward: (shown.branches ?? []).map(({ forward }) => forward) };
}

const areLeftOut = (forward: readonly Step[]) => forward.filter(({ resultLeftOut }) => resultLeftOut).length;

function twentyLargeSteps(server: TestServer): void {
  it('commits, and can be read: results that exceed the row are omitted', async () => {
    const database = await server.createDatabase();
    const { read, forward } = await run(database.url, 20, 1_000);
    expect([read.status, read.body.status, forward.length]).toEqual([200, 'committed', 20]);
    expect(areLeftOut(forward)).toBeGreaterThan(0);
    expect(areLeftOut(forward)).toBeLessThan(20);
    await database.drop();
  });
}

/** The small packet limit below reaches the limit of a row with far less data. */
const servers = runsOnPostgres ? postgres : inMatrix(mariadb, mysqlServer);
describeOn(servers, 'a saga of 20 steps that answer nearly 1 MB each', twentyLargeSteps);

describeOn(runsOnPostgres ? [] : mariadb, 'a packet limit of 1 MiB', () => {
  it('stays within the row: 20 steps with results of 60 KB commit', async () => {
    const server = await startMariadb({ args: ['--max-allowed-packet=1M'] });
    const { read, forward } = await run(`${server.url}/assent`, 20, 60);
    await server.stop();
    expect([read.status, read.body.status, forward.length]).toEqual([200, 'committed', 20]);
    expect(areLeftOut(forward)).toBeGreaterThan(0);
    expect(areLeftOut(forward)).toBeLessThan(20);
  });
});
