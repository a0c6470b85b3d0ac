/** Random calls of many branches to two instances of a service: repeated, reordered and concurrent. Then each branch is ended, and its effects must be right. */
import { type OpenDatabase, openOn, openSqlite } from '../../libs/participant/test/support/data-sources.js';
import { newGid, type RunningService, runService } from '../../libs/participant/test/support/running-service.js';
import { SimRandom } from '../sim/simulator/kernel/index.js';
import { itAgainInMatrix, itInMatrix, mariadb, postgres, runsAllDatabases } from '../support/databases.js';
import { type PostgresServer, postgresIsInstalled, startPostgres } from '../support/postgres.js';

const BRANCHES = runsAllDatabases ? 150 : 50;
const SEED = 1;

interface Outcome {
  readonly totals: Readonly<Record<string, number>>;
  readonly wrong: readonly string[];
  readonly statuses: Readonly<Record<string, number>>;
}

async function mix(open: OpenDatabase, midway: () => Promise<void> = async () => undefined): Promise<Outcome> {
  const database = await open();
  const first = await runService(database);
  const second = await runService({
    ...database,
    options: { ...database.options, migrationsRun: false },
    drop: async () => undefined,
  });
  const services: readonly RunningService[] = [first, second];
  const random = new SimRandom(SEED);
  const statuses: Record<string, number> = {};
  const ask = async (words: Parameters<RunningService['call']>[0]) => {
    const { status } = await random.pick(services).call(words);
    statuses[`${words.op} ${status}`] = (statuses[`${words.op} ${status}`] ?? 0) + 1;
    return status;
  };
  const branches = Array.from({ length: BRANCHES }, () => {
    const gid = newGid();
    const saga = random.chance(0.4);
    const forward = saga ? 'action' : 'try';
    const end = saga ? (random.chance(0.5) ? 'compensate' : null) : random.chance(0.6) ? 'confirm' : 'cancel';
    const refuses = random.chance(0.15);
    const contract = saga ? 'theatre.print' : 'theatre.seat';
    return { gid, forward, end, refuses, contract };
  });
  const calls = branches.flatMap(({ gid, forward, end, refuses, contract }) => {
    const payload = { on: refuses ? { [forward]: 'write and refuse' } : {} };
    const repeats = (op: string) =>
      Array.from({ length: random.between(1, 4) | 0 }, (_, n) => ({ gid, op, contract, payload, attempt: n + 1 }));
    return [...repeats(forward), ...(end === null ? [] : repeats(end))];
  });
  for (let at = calls.length - 1; at > 0; at -= 1) {
    const other = Math.floor(random.fraction() * (at + 1));
    [calls[at], calls[other]] = [calls[other]!, calls[at]!];
  }
  let next = 0;
  const disturbed: Promise<void>[] = [];
  await Promise.all(
    Array.from({ length: 24 }, async () => {
      while (next < calls.length) {
        const call = calls[next]!;
        next += 1;
        if (next > calls.length / 2 && disturbed.length === 0) disturbed.push(midway());
        await ask(call).catch(() => undefined);
      }
    }),
  );
  await Promise.all(disturbed);
  const wrong: string[] = [];
  const totals: Record<string, number> = {};
  for (const { gid, forward, end, refuses, contract } of branches) {
    const payload = { on: refuses ? { [forward]: 'write and refuse' } : {} };
    const finish = async (op: string) => {
      for (let tries = 0; tries < 100; tries += 1) {
        const status = await ask({ gid, op, contract, payload, attempt: 50 + tries });
        if (status === 204 || status === 409) return status;
        await new Promise((resolve) => setTimeout(resolve, 50));
      }
      return 0;
    };
    if (end !== 'cancel' && end !== 'compensate') await finish(forward);
    const ended = end === null ? null : await finish(end);
    const effects = (await first.effects(gid)).sort().join();
    const done = [forward, end]
      .filter((op) => op !== null)
      .sort()
      .join();
    const right = refuses ? [''] : end === 'cancel' || end === 'compensate' ? ['', done] : [done];
    if (!right.includes(effects) || (ended !== null && ended !== (refuses && end === 'confirm' ? 409 : 204)))
      wrong.push(`${gid} ${forward}/${end}${refuses ? ' refused' : ''}: effects "${effects}", ended ${ended}`);
    for (const op of effects.split(',').filter(Boolean)) totals[op] = (totals[op] ?? 0) + 1;
  }
  await second.close();
  await first.close();
  return { totals, wrong, statuses };
}

/** Rolled back branches may have had an effect or not, so only these totals are the same on each database. */
const fixed = ({ totals }: Outcome) => ({
  confirmed: totals.confirm,
  kept: (totals.action ?? 0) - (totals.compensate ?? 0),
  held: (totals.try ?? 0) - (totals.confirm ?? 0) - (totals.cancel ?? 0),
});

describe('mixed calls', () => {
  const seen: Record<string, object> = {};
  itAgainInMatrix('have the right effects on SQLite', async () => {
    const outcome = await mix(openSqlite());
    seen.sqlite = fixed(outcome);
    expect(outcome.wrong).toEqual([]);
  });
  (postgres.url === null ? it.skip : itInMatrix)('have the same on PostgreSQL', async () => {
    const outcome = await mix(openOn(postgres));
    expect(outcome.wrong).toEqual([]);
    expect(fixed(outcome)).toEqual(seen.sqlite);
  });
  (mariadb.url === null ? it.skip : itInMatrix)('have the same on MariaDB', async () => {
    const outcome = await mix(openOn(mariadb));
    expect(outcome.wrong).toEqual([]);
    expect(fixed(outcome)).toEqual(seen.sqlite);
  });
  (postgresIsInstalled() ? itAgainInMatrix : it.skip)('have the same if PostgreSQL is killed in the middle', async () => {
    let server: PostgresServer = await startPostgres({ settings: [] });
    const open: OpenDatabase = async (more = {}) => {
      const { options } = await openOn({
        ...postgres,
        url: server.url,
        createDatabase: async () => ({ url: server.url, name: 'postgres', drop: async () => undefined }),
      })(more);
      return { options, drop: async () => undefined };
    };
    const outcome = await mix(open, async () => {
      await server.kill();
      server = await startPostgres({ settings: [], port: server.port, folder: server.folder });
    });
    await server.stop();
    expect(outcome.wrong).toEqual([]);
    expect(fixed(outcome)).toEqual(seen.sqlite);
  });
});
