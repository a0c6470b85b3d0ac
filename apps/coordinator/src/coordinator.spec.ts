import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { StoreUnavailableError } from '@assent/engine';
import { NatsLink } from '@assent/transport';
import { STALL_PROOF_LEASE_MS } from '../../../test/support/lease.js';
import { Registry } from './calling/registry.js';
import { readConfiguration } from './configuration/index.js';
import { Coordinator } from './coordinator.js';
import { AccessControl } from './rest/access/index.js';
import { StoreHandle } from './rest/handles.js';
import { Runtime } from './runtime/runtime.js';

describe('A coordinator', () => {
  const folder = mkdtempSync(join(tmpdir(), 'assent-coordinator-'));
  afterAll(() => rmSync(folder, { recursive: true, force: true }));
  afterEach(() => {
    jest.useRealTimers();
    jest.restoreAllMocks();
  });

  const configurationWith = (more: Readonly<Record<string, string>> = {}) =>
    readConfiguration({
      ASSENT_MODE: 'development',
      ASSENT_HTTP_PORT: '0',
      ASSENT_DATABASE_URL: `sqlite:${join(folder, 'a.sqlite')}`,
      ASSENT_KEYS_FILE: join(folder, 'keys.json'),
      ASSENT_LOG_LEVEL: 'silent',
      ASSENT_LEASE_MS: STALL_PROOF_LEASE_MS,
      ...more,
    });

  it('fails to stop if its store cannot be closed', async () => {
    const { close } = StoreHandle.prototype;
    jest.spyOn(StoreHandle.prototype, 'close').mockImplementation(async function (this: StoreHandle) {
      await close.call(this);
      throw new Error('disk full');
    });
    const coordinator = await Coordinator.start(configurationWith());
    await expect(coordinator.stop()).rejects.toThrow('disk full');
  });

  it('closes what it has opened if the database fails during the start, and tries again', async () => {
    const [open, close] = [jest.spyOn(NatsLink, 'open'), jest.spyOn(NatsLink.prototype, 'close')];
    const [start, stop] = [jest.spyOn(Registry.prototype, 'start'), jest.spyOn(Registry.prototype, 'stop')];
    jest.spyOn(AccessControl.prototype, 'open').mockRejectedValueOnce(new StoreUnavailableError('the connection broke'));
    const nats = { ASSENT_NATS_URL: 'nats://127.0.0.1:9', ASSENT_PARTICIPANTS: 'inventory=nats:' };
    const coordinator = await Coordinator.start(configurationWith(nats));
    await coordinator.started;
    const closedLinks = close.mock.contexts.map((link) => open.mock.results.findIndex(({ value }) => value === link));
    const stoppedRegistries = stop.mock.contexts.map((registry) => start.mock.contexts.indexOf(registry));
    await coordinator.stop();
    expect(start).toHaveBeenCalledTimes(2);
    expect([closedLinks, stoppedRegistries]).toEqual([[0], [0]]);
  });

  it('does not wait for another attempt to open the database if it is stopped during one that fails', async () => {
    const { beforeApplicationShutdown } = Runtime.prototype;
    const failure = new Promise<void>((_resolve, reject) => {
      jest.spyOn(Runtime.prototype, 'beforeApplicationShutdown').mockImplementationOnce(function (this: Runtime) {
        const stopped = beforeApplicationShutdown.call(this);
        reject(new StoreUnavailableError('the connection broke'));
        return stopped;
      });
    });
    const attempt = new Promise<void>((resolve) => {
      jest.spyOn(AccessControl.prototype, 'open').mockImplementationOnce(() => {
        resolve();
        return failure;
      });
    });
    const coordinator = await Coordinator.start(configurationWith());
    await attempt;
    // A pause would never end.
    jest.useFakeTimers({ doNotFake: ['nextTick', 'setImmediate', 'queueMicrotask'] });
    await coordinator.stop();
  });
});
