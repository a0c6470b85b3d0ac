/** A coordinator on SQLite, a scripted participant and a browser, which the suites of the console share. */
import { randomUUID } from 'node:crypto';
import { type Browser, type BrowserContext, type BrowserContextOptions, chromium, type Page } from 'playwright-core';
import { makeApiKey } from '../../../apps/coordinator/src/rest/access/index.js';
import { type Answer, startCoordinator, type TestCoordinator, type TestFolder, testFolder } from '../../e2e/support/coordinators.js';
import { refusal, ScriptedParticipant } from '../../e2e/support/scripted-participant.js';
import { until } from '../../support/until.js';

const browserPath = process.env.ASSENT_BROWSER ?? '';

/** Skips a suite where no browser is installed. */
export const describeInBrowser = browserPath === '' ? describe.skip : describe;

/** Time limit of a suite's start, and of what a page shows. A slow machine needs long to draw a page. In milliseconds. */
export const START_WITHIN_MS = 300_000;
const SHOWN_WITHIN_MS = 60_000;

export function openBrowser(): Promise<Browser> {
  // As root, Chromium starts only without its sandbox.
  return chromium.launch({ executablePath: browserPath, args: process.getuid?.() === 0 ? ['--no-sandbox'] : [] });
}

/** A signed-in user, or one who is about to sign in. */
export interface Seat {
  readonly page: Page;
  readonly context: BrowserContext;
  /** Problems that the browser reported: errors, violations of the content security policy, requests to other origins. */
  readonly complaints: readonly string[];
}

interface ShownTransaction {
  readonly status: string;
  readonly paused: boolean;
  readonly branches: object;
  readonly audit: readonly object[];
}

export class Stage {
  private shared: Seat | undefined;

  private constructor(
    readonly folder: TestFolder,
    private readonly browser: Browser,
    readonly payment: ScriptedParticipant,
    private running: TestCoordinator,
    private readonly environment: Readonly<Record<string, string>>,
    readonly keys: Readonly<Record<'ada' | 'bob' | 'eve' | 'root', string>>,
  ) {}

  /** `ada` and `bob` are operators, `eve` is a viewer, `root` is an admin. */
  static async start(environment: Readonly<Record<string, string>> = {}): Promise<Stage> {
    const folder = testFolder();
    const payment = await ScriptedParticipant.start();
    const keys = { ada: makeApiKey(), bob: makeApiKey(), eve: makeApiKey(), root: makeApiKey() };
    const settings = {
      ASSENT_AUTH: 'on',
      ASSENT_API_KEYS: `ada:operator=${keys.ada},bob:operator=${keys.bob},eve:viewer=${keys.eve},root:admin=${keys.root}`,
      ASSENT_PARTICIPANTS: `payment=${payment.url}`,
      ...environment,
    };
    const assent = await startCoordinator(folder, settings);
    payment.key = assent.key('payment');
    const stage = new Stage(folder, await openBrowser(), payment, assent, settings, keys);
    const brief = { name: 'brief', reason: 'tests', deadlineMs: null, forwardAttempts: 1, onExhausted: 'park' };
    for (const policy of [brief, { ...brief, name: 'refund', endAttempts: 2, initialIntervalMs: 50 }])
      expect((await stage.post('/v1/policies', policy)).status).toBe(201);
    return stage;
  }

  get assent(): TestCoordinator {
    return this.running;
  }

  /** Stops the coordinator, and starts it at the same address once `meanwhile` has returned. */
  async restart(meanwhile: () => Promise<void>): Promise<void> {
    const { port } = new URL(this.running.url);
    await this.running.stop();
    await meanwhile();
    this.running = await startCoordinator(this.folder, { ...this.environment, ASSENT_HTTP_PORT: port });
  }

  async stop(): Promise<void> {
    await this.browser.close();
    await this.assent.stop();
    await this.payment.stop();
    this.folder.remove();
  }

  /** Sends a request as the admin, or by another key. */
  post(path: string, body: object, key = this.keys.root): Promise<Answer> {
    return this.assent.post(path, body, { 'x-api-key': key });
  }

  /** Starts a saga with one step at `payment`. */
  async begin(key: string, policy = 'brief'): Promise<string> {
    const gid = randomUUID();
    const branches = [{ id: 'charge', contract: 'payment.charge', payload: { amount: 1 } }];
    const { body } = await this.post('/v1/transactions', { gid, name: 'checkout', pattern: 'saga', policy, key, branches });
    expect(body.gid).toBe(gid);
    return gid;
  }

  /** A saga whose only step is parked, because the participant answered 500. The next call succeeds. */
  async parked(key: string): Promise<string> {
    this.payment.on('payment.charge', 'action', () => ({ status: 500 }));
    const gid = await this.begin(key);
    await until('it is parked', async () => JSON.stringify((await this.shown(gid)).branches).includes('"parked"'));
    this.payment.on('payment.charge', 'action', () => ({ status: 204 }));
    return gid;
  }

  /** A saga whose second step was refused, and whose first one cannot be undone: its compensation is parked. */
  async parkedRefund(key: string): Promise<string> {
    this.payment.on('payment.charge', 'compensate', () => refusal('ACCOUNT_CLOSED', 'the account is closed'));
    this.payment.on('payment.book', 'action', () => refusal('NO_CARRIER', 'no carrier delivers there'));
    const gid = randomUUID();
    const branches = [
      { id: 'charge', contract: 'payment.charge', payload: { amount: 1 } },
      { id: 'book', contract: 'payment.book', payload: {} },
    ];
    const { body } = await this.post('/v1/transactions', { gid, name: 'checkout', pattern: 'saga', policy: 'refund', key, branches });
    expect(body.gid).toBe(gid);
    await until('it is parked', async () => JSON.stringify((await this.shown(gid)).branches).includes('"parked"'));
    return gid;
  }

  async shown(gid: string): Promise<ShownTransaction> {
    const answer = await fetch(`${this.assent.url}/v1/transactions/${gid}?include=audit`, { headers: { 'x-api-key': this.keys.root } });
    return (await answer.json()) as ShownTransaction;
  }

  /** A window of its own, without a session and without a page. */
  async seat(options: BrowserContextOptions = {}): Promise<Seat> {
    const context = await this.browser.newContext(options);
    context.setDefaultTimeout(SHOWN_WITHIN_MS);
    const page = await context.newPage();
    const complaints: string[] = [];
    page.on('pageerror', ({ message }) => complaints.push(message));
    page.on('request', (request) => !request.url().startsWith(this.assent.url) && complaints.push(request.url()));
    return { page, context, complaints };
  }

  /**
   * Loads a path of the console with a new session in the window that the tests of this stage share, which costs a third of a new one.
   * A test that changes its window other than by routes needs `signedIn`, and so does a second user.
   */
  async visit(key: string, path = ''): Promise<Omit<Seat, 'context'>> {
    const { page, context, complaints } = await this.emptySharedSeat();
    expect((await context.request.post(`${this.assent.url}/console/session`, { data: { key } })).status()).toBe(204);
    await page.goto(`${this.assent.url}/console/${path}`);
    if (path === '') await page.getByRole('heading', { name: 'Needs attention' }).waitFor();
    return { page, complaints };
  }

  private async emptySharedSeat(): Promise<Seat> {
    if (this.shared === undefined) {
      this.shared = await this.seat();
      noteLoggedErrors(this.shared);
      return this.shared;
    }
    const { page, context, complaints } = this.shared;
    await page.unrouteAll({ behavior: 'ignoreErrors' });
    if (page.url().startsWith(this.assent.url)) await page.evaluate('localStorage.clear()');
    await page.goto('about:blank');
    await context.clearCookies();
    (complaints as string[]).length = 0;
    return this.shared;
  }

  /** A window of its own, in which the user has signed in through the dialog. */
  async signedIn(key: string, options: BrowserContextOptions = {}): Promise<Seat> {
    const seat = await this.seat(options);
    const { page } = seat;
    await page.goto(this.assent.url);
    await page.getByLabel('API key').fill(key);
    await page.getByRole('button', { name: 'Sign in' }).click();
    await page.getByRole('heading', { name: 'Needs attention' }).waitFor();
    // The browser also reports the refused requests before the sign-in.
    noteLoggedErrors(seat);
    return seat;
  }
}

function noteLoggedErrors({ page, complaints }: Seat): void {
  page.on('console', (message) => message.type() === 'error' && (complaints as string[]).push(message.text()));
}
