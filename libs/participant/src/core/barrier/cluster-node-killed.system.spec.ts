import { DataSource } from 'typeorm';
import { galera } from '../../../../../test/support/clusters.js';
import { describeOn } from '../../../../../test/support/databases.js';
import { type GaleraCluster, startGalera } from '../../../../../test/support/galera.js';
import { aCall, answer, newBarrier } from '../../../test/support/barriers.js';
import { migrations } from '../../../test/support/data-sources.js';
import { newGid } from '../../../test/support/running-service.js';
import type { Barrier } from '../../index.js';

/** Branches, and how many at the same time. */
const BRANCHES = 200;
const TOGETHER = 10;

/** A part of `npm run faults -- --cluster`, with a cluster of its own. */
describeOn(galera, 'two instances of a participant whose database nodes die', () => {
  let cluster: GaleraCluster;
  let dataSources: DataSource[] = [];

  beforeAll(async () => {
    cluster = await startGalera();
  });
  afterEach(async () => {
    for (const dataSource of dataSources) await dataSource.destroy();
    dataSources = [];
  });
  afterAll(() => cluster.stop());

  async function open(at: number): Promise<DataSource> {
    const dataSource = new DataSource({ type: 'mariadb', url: `${cluster.nodes[at]?.url}/shop`, migrations, poolSize: TOGETHER });
    dataSources.push(await dataSource.initialize());
    return dataSource;
  }

  /** Sends a call to the instances in turn, as a coordinator does, until one has answered it. */
  async function send(instances: readonly Barrier[], op: string, gid: string): Promise<void> {
    for (let attempt = 0; ; attempt += 1) {
      const instance = instances[attempt % instances.length] as Barrier;
      const answered = await answer(instance, aCall(op, gid)).catch(() => null);
      if (answered?.kind === 'succeeded') return;
      if (answered !== null && answered.kind !== 'busy') throw new Error(`${op} was answered ${JSON.stringify(answered)}`);
      await new Promise((resolve) => setTimeout(resolve, 20));
    }
  }

  it('run every op once, and the node has all of it when it is back', async () => {
    const admin = new DataSource({ type: 'mariadb', url: cluster.nodes[0]?.url as string });
    await (await admin.initialize()).query('CREATE DATABASE shop');
    await admin.destroy();
    const first = await open(0);
    await first.runMigrations();
    const second = await open(1);
    const instances = [first, second].map((dataSource) => newBarrier(dataSource));
    let begun = 0;
    const customer = async () => {
      while (begun < BRANCHES) {
        begun += 1;
        const [gid, end] = [newGid(), begun % 3 === 0 ? 'cancel' : 'confirm'];
        const order = begun % 2 === 0 ? instances : instances.toReversed();
        if (begun === BRANCHES / 4) void cluster.nodes[0]?.kill();
        await send(order, 'try', gid);
        await send(order.toReversed(), end, gid);
      }
    };
    await Promise.all(Array.from({ length: TOGETHER }, customer));
    await cluster.restart(0);
    const ops = "SELECT GROUP_CONCAT(op ORDER BY op DESC SEPARATOR ' ') AS ops FROM effect GROUP BY gid";
    for (const dataSource of [second, await open(0)]) {
      const found = (await dataSource.query<{ ops: string }[]>(ops)).map((row) => row.ops);
      expect([found.length, new Set(found)]).toEqual([BRANCHES, new Set(['try confirm', 'try cancel'])]);
    }
  });
});
