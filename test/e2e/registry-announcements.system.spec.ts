/** A service written with the library announces itself, over REST and over NATS, to coordinators that share what they hear. */
import { randomUUID } from 'node:crypto';
import { type BranchServing, createService, readNatsUrl } from '@assent/service';
import type { NestFastifyApplication } from '@nestjs/platform-fastify';
import { inventoryWith } from '../../apps/inventory/src/inventory.module.js';
import { coordinatorServer, createTestDatabase, describeOn, mariadb, type TestDatabase } from '../support/databases.js';
import { describeOnNats, type NatsServer, startNats } from '../support/nats.js';
import { freePort } from '../support/ports.js';
import { until } from '../support/until.js';
import { startCoordinator, type TestCoordinator, type TestFolder, testFolder } from './support/coordinators.js';

function announcing(): void {
  let folder: TestFolder;
  let nats: NatsServer;
  let databases: TestDatabase[];
  let nodes: TestCoordinator[];
  let service: NestFastifyApplication | null;

  beforeEach(async () => {
    folder = testFolder();
    nats = await startNats();
    databases = [await coordinatorServer.createDatabase(), await createTestDatabase()];
    nodes = [await start('a'), await start('b')];
    service = null;
  });
  afterEach(async () => {
    await service?.close();
    for (const node of nodes) await node.stop();
    await nats.stop();
    for (const database of databases) await database.drop();
    folder.remove();
  });

  function start(name: string): Promise<TestCoordinator> {
    return startCoordinator(folder, {
      ASSENT_NODE_NAME: name,
      ASSENT_DATABASE_URL: databases[0]?.url ?? '',
      ASSENT_PARTICIPANTS: 'inventory=registry:',
      ASSENT_NATS_URL: nats.url,
      ASSENT_REGISTRY_SILENT_MS: '10000',
    });
  }

  async function serve(port: number, serving: BranchServing): Promise<void> {
    const key = nodes[0]?.key('inventory') ?? '';
    service = await createService(inventoryWith({ databaseUrl: databases[1]?.url ?? '', key, serving, mode: 'development' }), null);
    await service.listen(port, '127.0.0.1');
    const stocked = await fetch(`${await service.getUrl()}/stock/tea`, {
      method: 'PUT',
      headers: { 'content-type': 'application/json' },
      body: '{"available":10}',
    });
    expect(stocked.ok).toBe(true);
  }

  const registryAt = async (node: number) =>
    (await nodes[node]?.get('/v1/registry'))?.body as unknown as Record<string, Record<string, unknown>[]>;
  const isKnownAt = (node: number) => until(`node ${node} knows it`, async () => (await registryAt(node)).instances?.[0]?.state === 'up');
  const orderAt = (node: number) =>
    nodes[node]?.post('/v1/transactions', {
      gid: randomUUID(),
      pattern: 'tcc',
      branches: [{ id: 'goods', contract: 'inventory.reserve', payload: { lines: [{ sku: 'tea', quantity: 1 }] } }],
      wait: 'final',
      timeoutMs: 60_000,
    });
  /** A two-phase message whose local transaction never ran. Returns it after the service was asked. */
  async function unsentMessage(): Promise<object | undefined> {
    const gid = randomUUID();
    const branches = [{ contract: 'inventory.deduct', payload: { lines: [{ sku: 'tea', quantity: 1 }] } }];
    const message = { gid, pattern: 'message', driver: 'initiator', checkBack: { contract: 'inventory.check' }, branches };
    expect((await nodes[0]?.post('/v1/transactions', message))?.status).toBe(202);
    return (await nodes[0]?.post(`/v1/transactions/${gid}/abort`, { wait: 'final', timeoutMs: 60_000 }))?.body;
  }

  it('over REST is called over HTTP by every node, and removed when it leaves', async () => {
    const port = await freePort();
    const endpoint = `http://127.0.0.1:${port}`;
    const coordinator = { urls: ['http://127.0.0.1:1', nodes[0]?.url ?? ''] };
    await serve(port, { http: 'served', coordinator, announce: { endpoints: [endpoint] } });
    for (const node of [0, 1]) await isKnownAt(node);
    const { contracts } = await registryAt(0);
    for (const name of ['inventory.check', 'inventory.deduct', 'inventory.reconcile', 'inventory.reserve'])
      expect(contracts).toContainEqual(expect.objectContaining({ name, state: 'up', endpoints: [endpoint] }));
    const [announced] = ((await registryAt(0)).instances?.[0]?.contracts ?? []) as { ops: string[]; schemaHash: string }[];
    expect(announced?.schemaHash).toMatch(/^[0-9a-f]{64}$/);
    expect(announced?.ops.length).toBeGreaterThan(1);
    for (const node of [0, 1]) expect((await orderAt(node))?.body.status).toBe('committed');
    expect(await unsentMessage()).toMatchObject({ status: 'aborted', decision: { reason: { code: 'message_not_sent' } } });
    await service?.close();
    service = null;
    for (const node of [0, 1]) await until('it is gone', async () => (await registryAt(node)).instances?.length === 0);
  });

  it('over NATS is called over NATS, continues its heartbeat, and is called during an outage of NATS after a short delay', async () => {
    const read = readNatsUrl(nats.url);
    if ('problem' in read) throw new Error(read.problem);
    await serve(0, { http: 'off', nats: read.value, announce: { endpoints: ['nats:'] } });
    for (const node of [0, 1]) await isKnownAt(node);
    for (const node of [0, 1]) expect((await orderAt(node))?.body.status).toBe('committed');
    expect(await unsentMessage()).toMatchObject({ status: 'aborted', decision: { reason: { code: 'message_not_sent' } } });
    const seen = async () => Date.parse(String((await registryAt(1)).instances?.[0]?.seenAt));
    const first = await seen();
    await until('it has beaten again', async () => (await seen()) > first);
    await nats.kill();
    const placed = orderAt(0);
    await nats.restart();
    expect((await placed)?.body.status).toBe('committed');
  });
}

describeOnNats('Over NATS,', () => describeOn(mariadb, 'a service that announces itself', announcing));
