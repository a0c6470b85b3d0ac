/** How support finds a customer's orders in the console. */
import { describeInBrowser, START_WITHIN_MS, Stage } from './support/stage.js';

const ODD = 'note:<img src=x> &tag=b#c+d%';

describeInBrowser('Tags', () => {
  let stage: Stage;
  beforeAll(async () => {
    stage = await Stage.start();
    const order = { pattern: 'saga', name: 'checkout', branches: [{ contract: 'payment.charge' }], wait: 'final', timeoutMs: 30_000 };
    await stage.post('/v1/transactions', { ...order, gid: 'z', key: '42', tags: ['customer:7', 'order:42'] });
    await stage.post('/v1/transactions', { ...order, gid: 'y', key: 'first', tags: ['customer:42', 'order:43'] });
    await stage.post('/v1/transactions', { ...order, gid: 'x', key: 'second', tags: ['customer:42', 'order:44', ODD] });
  }, START_WITHIN_MS);
  afterAll(() => stage.stop());

  it("find a customer's orders, newest first, and lead from an order to the others as plain text", async () => {
    const { page, complaints } = await stage.signedIn(stage.keys.ada);
    const search = async (text: string) => {
      await page.getByLabel('Find a transaction').fill(text);
      await page.keyboard.press('Enter');
    };
    const rows = page.getByRole('row').filter({ hasText: 'checkout' });
    const containing = (...keys: readonly string[]) => keys.map((key) => expect.stringContaining(key) as string);

    await search('42');
    await rows.nth(2).waitFor();
    expect(await rows.allInnerTexts()).toEqual(containing('second', 'first', '42'));
    await page.getByText('(case and spaces count)').waitFor();

    await search('44');
    await page.getByRole('link', { name: ODD }).waitFor();
    await page.getByRole('link', { name: ODD }).click();
    await page.getByRole('link', { name: `Remove the filter tag: ${ODD}` }).waitFor();
    await rows.first().waitFor();
    expect(await rows.allInnerTexts()).toEqual(containing('second'));
    await page.getByText('Case and spaces count in a tag').waitFor();
    expect(complaints).toEqual([]);
  });
});
