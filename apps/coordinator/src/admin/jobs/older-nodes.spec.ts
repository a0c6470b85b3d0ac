/** Which jobs are accepted, and in which order they run, while an older node is alive. The default is one of 0.4.0. */
import type { OpenedStore } from '@assent/store';
import { StoreHandle } from '../../rest/handles.js';
import { JobSelections } from './selection.js';

function besideNode(state: string, stateMachineVersion = 7): JobSelections {
  const readNodes = async () => [{ name: 'old', state, stateMachineVersion }];
  return new JobSelections(new StoreHandle().open({ store: { readNodes } } as unknown as OpenedStore));
}

it('refuses a rerun job, whose doubts that node would ignore, but not the filter that it knows', async () => {
  const query = { abortedBy: 'error' };
  await expect(besideNode('alive').requireCapableNodes({ action: 'rerun', query })).rejects.toMatchObject({ code: 'older_node_alive' });
  await expect(besideNode('alive').requireCapableNodes({ action: 'settle', query })).resolves.toBeUndefined();
  await expect(besideNode('dead').requireCapableNodes({ action: 'rerun', query })).resolves.toBeUndefined();
});

it('refuses the filter tag beside a node of 0.8.0, which would select all customers', async () => {
  const job = { action: 'abort', query: { tag: 'customer:ada' } };
  await expect(besideNode('alive', 9).requireCapableNodes(job)).rejects.toMatchObject({ code: 'older_node_alive' });
  await expect(besideNode('dead', 9).requireCapableNodes(job)).resolves.toBeUndefined();
});

it('searches from old to new only once that node is gone', async () => {
  expect(await besideNode('alive').orderOf('resume')).toBe('newest');
  expect(await besideNode('dead').orderOf('resume')).toBe('oldest');
});
