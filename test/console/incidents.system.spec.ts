/** Three incidents of examples/checkout in production mode, each from its alert through the console's headline to its cause. */
import type { Browser, Page } from 'playwright-core';
import { localCommitQuery } from '../recipes/local-commit-query.js';
import { prometheusIsInstalled } from '../support/prometheus.js';
import { until } from '../support/until.js';
import { ProductionCheckout } from './support/production-checkout.js';
import { describeInBrowser, openBrowser, START_WITHIN_MS } from './support/stage.js';

const FLOW = 'CheckoutService.checkout';
/** Makes the confirm of one customer's payment throw an error. */
const BREAK_CONFIRM = `CREATE TRIGGER closed BEFORE UPDATE ON wallet WHEN NEW.account = 'max' AND NEW.frozen < OLD.frozen
  BEGIN SELECT RAISE(ABORT, 'the ledger is closed'); END`;

(prometheusIsInstalled() ? describeInBrowser : describe.skip)('The person on call', () => {
  let shop: ProductionCheckout;
  let browser: Browser;
  let page: Page;

  beforeAll(async () => {
    shop = new ProductionCheckout();
    browser = await openBrowser();
    await shop.start();
    shop.sql('inventory', "INSERT INTO stock (sku, available, reserved) VALUES ('tea', 100, 0), ('coffee', 0, 0)");
    shop.sql('payment', "INSERT INTO wallet (account, balance, frozen) VALUES ('ada', 50000, 0), ('max', 500, 0), ('eve', 0, 0)");
    page = await browser.newPage();
    page.setDefaultTimeout(180_000);
    await page.goto(shop.assent.url);
    await page.getByLabel('API key').fill(shop.keys.ada);
    await page.getByRole('button', { name: 'Sign in' }).click();
    await page.getByRole('heading', { name: 'Needs attention' }).waitFor();
  }, START_WITHIN_MS);
  afterAll(async () => {
    await browser.close();
    await shop.stop();
  });

  const scraped = (query: string) => until(`Prometheus has ${query}`, async () => (await shop.series(query)).length > 0);
  const fires = (name: string, labels: string) => scraped(`ALERTS{alertstate="firing",alertname="${name}",${labels}}`);
  const link = (name: string | RegExp) => page.getByRole('link', { name }).first();
  const shownGid = () => page.url().split('/').at(-1)!;
  const logged = (service: 'order' | 'payment', pattern: RegExp) =>
    until(`the log of ${service} has ${pattern}`, () => pattern.test(shop.processes.get(service)!.output));

  async function headline(text: string): Promise<void> {
    await link('Now').click();
    await page.locator('.verdict .headline').filter({ hasText: text }).waitFor();
  }

  async function resolveAsSucceeded(): Promise<void> {
    const dialog = page.getByRole('dialog');
    await dialog.getByLabel('It succeeded').check();
    await dialog.locator('[name=force]').check();
    await dialog.getByLabel('Reason').fill('checked in the database');
    await dialog.getByRole('button', { name: /^Resolve/ }).click();
    await page.locator('.head .pill', { hasText: /^committed$/ }).waitFor();
  }

  it('is left alone by sold-out and declined customers', async () => {
    for (let round = 0; round < 5; round += 1) expect([await shop.order('ada', 'coffee'), await shop.order('eve')]).toEqual([409, 409]);

    await headline('All systems normal');
    await page.getByText('10 of 10 transactions ended without a failure').waitFor();
    await scraped(`assent_flow_aborts_total{cause="rejection"} == 10 and on () timestamp(assent_problems) > ${Date.now() / 1_000}`);
    expect(await shop.series('assent_problems{kind!="database_slow"} > 0')).toEqual([]);
    // A slow machine may raise the alerts about speed.
    await until('no alert is due', async () => (await shop.series('ALERTS{alertname!~".*Slow"}')).length === 0);
    expect(shop.processes.get('order')!.output).not.toContain('In the global transaction');
  });

  it('is paged for an order service that has died after its COMMIT, and finishes the order with one resolution', async () => {
    // The next incident takes half a minute to show, so it begins now.
    shop.sql('payment', BREAK_CONFIRM);
    expect(await shop.order('max')).toBe(201);
    await until('it is being confirmed', () => shop.sql('inventory', 'SELECT SUM(reserved) FROM stock')[0] === 0);
    shop.killsAfterCommit = true;
    await shop.order('ada');
    expect(await shop.processes.get('order')!.ended).toBe('SIGKILL');
    shop.killsAfterCommit = false;

    await fires('AssentParticipantDown', 'severity="critical",participant="order"');
    await headline('order does not respond');
    await link('Transactions').click();
    await link('Held up').click();
    await page.getByRole('row').filter({ hasText: 'active' }).getByRole('link').click();
    await page.getByRole('button', { name: /^Resolve by force/ }).click();
    const query = await page.getByLabel('Query for the database of order').inputValue();
    expect(query.split(/\s+/)).toEqual(localCommitQuery(shownGid()).split(/\s+/));
    expect(shop.sql('order', query)).toEqual(['succeeded']);
    expect(shop.sql('order', query.replace(shownGid(), 'another'))).toEqual(['failed']);
    await resolveAsSucceeded();
    expect(shop.sql('payment', "SELECT balance, frozen FROM wallet WHERE account = 'ada'")).toEqual([49_500, 0]);
  });

  it('is told which confirm keeps failing while other orders commit, and repairs it by hand', async () => {
    await shop.launch('order');
    expect(await shop.order('ada')).toBe(201);

    await fires('AssentCallsKeepFailing', 'participant="payment"');
    await headline('The confirm of payment.freeze keeps failing since');
    await page.getByText('The handler in payment throws an error').waitFor();
    await link('Show the error').click();
    await page.getByText('search the log of payment for the gid').first().waitFor();
    await logged('payment', new RegExp(`${shownGid()}[^]*the ledger is closed`));
    await page.getByRole('button', { name: /^Resolve by force/ }).click();
    await page.getByRole('dialog').getByText('repaired by hand').waitFor();
    shop.sql('payment', "DROP TRIGGER closed; UPDATE wallet SET frozen = 0 WHERE account = 'max'");
    await resolveAsSucceeded();
  });

  it('is paged for an outage of payment, and finds the failed message and its error', async () => {
    await shop.processes.get('payment')!.kill();
    for (let placed = 0; placed < 15; placed += 1) expect(await shop.order('ada')).toBe(500);

    await fires('AssentFlowFailing', `severity="critical",flow="${FLOW}"`);
    await headline(`${FLOW} is failing, and payment is unreachable`);
    await link('Show the error').click();
    const error = page.getByRole('region', { name: 'Last error' });
    await error.getByText("the message 'freeze' failed with ECONNREFUSED").waitFor();
    await error.getByText(`search the log of order for ${shownGid()}`).waitFor();
    await logged('order', new RegExp(`${shownGid()}.*connect ECONNREFUSED 127`));
    expect(await page.locator('main').innerText()).not.toContain('connect ECONNREFUSED');
    expect(await page.locator('.step b').allInnerTexts()).toEqual(['inventory.reserve', 'inventory.reserve']);
    expect(await page.getByText('aborted_by_request').count()).toBe(1);
  });
});
