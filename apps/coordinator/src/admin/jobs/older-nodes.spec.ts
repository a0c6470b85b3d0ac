/** Beside which nodes a job is accepted. */
import { OLDEST_PEER_VERSION } from '@assent/protocol';
import type { OpenedStore } from '@assent/store';
import { StoreHandle } from '../../rest/handles.js';
import { JobSelections } from './selection.js';

function besideNode(state: string, stateMachineVersion: number): JobSelections {
  const readNodes = async () => [{ name: 'old', state, stateMachineVersion }];
  return new JobSelections(new StoreHandle().open({ store: { readNodes } } as unknown as OpenedStore));
}

it('refuses a job while a node below the oldest permitted version is alive, and names it', async () => {
  const checking = besideNode('alive', OLDEST_PEER_VERSION - 1).requireCapableNodes();
  await expect(checking).rejects.toMatchObject({ code: 'older_node_alive', message: expect.stringContaining('coordinator old') });
});

it.each([
  ['dead', OLDEST_PEER_VERSION - 1],
  ['stopped', OLDEST_PEER_VERSION - 1],
  ['alive', OLDEST_PEER_VERSION],
])('accepts a job beside a node that is %s, of version %d', async (state, version) => {
  await expect(besideNode(state, version).requireCapableNodes()).resolves.toBeUndefined();
});
