/** What operators see of the transactions of dtm's clients, on the command line and in the console. */
import { list } from '../../apps/coordinator/src/cli/rest/list.js';
import { show } from '../../apps/coordinator/src/cli/rest/transactions.js';
import { Wire } from '../dtm/support/wire.js';
import { describeInBrowser, openBrowser, START_WITHIN_MS } from './support/stage.js';

let wire: Wire;
beforeAll(async () => {
  wire = await Wire.start();
  wire.forget();
  await wire.post('submit', wire.saga('transfer-7', 'TransOut', 'TransIn'));
  await wire.untilStatus('transfer-7', 'succeed');
  for (const gid of ['running', 'ended']) {
    const workflow = { gid, trans_type: 'workflow' };
    const more = {
      timeout_to_fail: 3_600,
      query_prepared: `${wire.participant.origin}/resume`,
      custom_data: '{"name":"checkout","data":""}',
    };
    await wire.post('prepareWorkflow', { ...workflow, ...more });
    for (const [id, status] of Object.entries({ '01': 'succeed', '02': 'failed' }))
      await wire.post('registerBranch', { ...workflow, branch_id: id, op: 'action', status, data: 'secret' });
  }
  await wire.post('submit', { gid: 'ended', trans_type: 'workflow', req_extra: { status: 'succeed', result: 'b2s=' } });
});
afterAll(() => wire.stop());

async function printedBy(command: (terminal: Parameters<typeof show>[0], url: string) => Promise<void>): Promise<string> {
  const lines: string[] = [];
  const print = (text: string) => void lines.push(text);
  await command({ environment: {}, print, complain: print, isInteractive: false }, wire.coordinator.url);
  return lines.join('\n');
}

const shown = (gid: string) => printedBy((terminal, url) => show(terminal, gid, { url }));

describe('the command line', () => {
  it('shows the URLs of the steps of a saga', async () => {
    const text = await shown('transfer-7');
    expect(text).toMatch(/01 +action +http:\S+\/TransOut/);
    expect(text).toMatch(/02 +compensate +http:\S+\/undo-TransIn/);
  });

  it.each(['running', 'ended'])('shows the name of the workflow "%s" and the outcomes of its steps, but not their data', async (gid) => {
    const text = await shown(gid);
    for (const words of ['1 of 2 steps succeeded', 'workflow checkout', '01-action succeeded', '02-action rejected'])
      expect(text).toContain(words);
    expect(text).not.toMatch(/secret|deliver succeeded/);
  });

  it('points to the search for a gid that only dtm permits, and finds it there', async () => {
    await wire.post('submit', wire.saga('order/7', 'TransOut'));
    await expect(shown('order/7')).rejects.toThrow('assent list --find');
    const found = (find: string) => printedBy((terminal, url) => list(terminal, { url, find, counts: false, limit: 20 }));
    expect(await found('Order/')).toContain('order/7');
    expect(await found('order/8')).toContain('Searched for "order/8" as a business key or its prefix');
  });
});

describeInBrowser('the console', () => {
  it(
    'titles a saga by its gid, names its steps by their URLs, and shows the steps of a workflow',
    async () => {
      const browser = await openBrowser();
      try {
        const page = await browser.newPage();
        page.setDefaultTimeout(START_WITHIN_MS);
        await page.goto(`${wire.coordinator.url}/console/transactions/transfer-7`);
        await page.getByRole('heading', { name: 'transfer-7' }).waitFor();
        await page.locator('.plan').getByText('01 TransOut').waitFor();
        await page.getByText(`${wire.participant.origin}/undo-TransIn`).waitFor();
        await page.goto(`${wire.coordinator.url}/console/transactions/running`);
        await page.getByText('1 of 2 succeeded').waitFor();
        await page.getByText('failed: 02-action').waitFor();
        await page.getByText('the coordinator runs the workflow again').waitFor();
        await page.locator('.plan .step[data-outcome=rejected]').getByText('02-action').waitFor();
        expect(await page.locator('.lane .call').count()).toBe(2);
      } finally {
        await browser.close();
      }
    },
    START_WITHIN_MS,
  );
});
