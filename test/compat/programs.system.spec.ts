/** Programs written for released builds, with today's libraries and coordinator. They never change; `npm run typecheck` checks them, too. */
import { join } from 'node:path';
import { startCoordinator, type TestCoordinator, type TestFolder, testFolder } from '../e2e/support/coordinators.js';
import { describeOnNats, type NatsServer, startNats } from '../support/nats.js';
import { freePort } from '../support/ports.js';
import { until } from '../support/until.js';
import { run as run98c74411 } from './98c74411/program.js';
import { run as runA1c1f12c } from './a1c1f12c/program.js';
import { run as runB8be670 } from './b8be670/program.js';
import type { Surroundings } from './program.js';

const logger = { log() {}, warn() {}, error: console.error };

describeOnNats('a program written for an earlier build', () => {
  let folder: TestFolder;
  let nats: NatsServer;
  let coordinator: TestCoordinator;

  beforeAll(async () => {
    folder = testFolder();
    nats = await startNats();
    coordinator = await startCoordinator(folder, { ASSENT_NATS_URL: nats.url, ASSENT_PARTICIPANTS: 'shop=registry:' });
  });
  afterAll(async () => {
    await coordinator.stop();
    await nats.stop();
    folder.remove();
  });

  const surroundings = async (build: string): Promise<Surroundings> => ({
    ...{ coordinator: coordinator.url, key: coordinator.key('shop'), nats: `127.0.0.1:${nats.port}`, port: await freePort() },
    ...{ file: join(folder.path, `${build}.sqlite`), logger, until },
  });

  it('works as with the build b8be670', async () => {
    expect(await runB8be670(await surroundings('b8be670'))).toEqual({
      ordered: 'committed',
      refused: 'OUT_OF_STOCK',
      counted: { boxes: { weight: null, boxes: {} } },
      events: ['committed'],
      stock: [{ sku: 'tea', available: 4, reserved: 0 }],
      problem: 'no_branches',
      letters: null,
    });
  });

  it('works as with the build 98c74411', async () => {
    expect(await run98c74411(await surroundings('98c74411'))).toEqual({
      status: 'committed',
      results: { stock: { sku: 'tea' } },
      refusal: 'OUT_OF_STOCK',
      answered: 200,
      stock: [{ sku: 'tea', available: 2, reserved: 4 }],
    });
  });
});

it('a program written for the build a1c1f12c works as with that build', async () => {
  const [folder, port] = [testFolder(), await freePort()];
  const coordinator = await startCoordinator(folder, { ASSENT_PARTICIPANTS: `shop=http://127.0.0.1:${port}` });
  const shop = { coordinator: coordinator.url, key: coordinator.key('shop'), port, file: join(folder.path, 'shop.sqlite') };
  try {
    expect(await runA1c1f12c({ ...shop, logger, until })).toEqual({
      result: { wasJammed: false, printed: { label: 'L1' } },
      status: 'committed',
      rejection: 'OUT_OF_STOCK',
      stock: [{ sku: 'tea', available: 88, reserved: 0, sold: 12 }],
    });
  } finally {
    await coordinator.stop();
    folder.remove();
  }
});
