/** One saga function on the real engine, with deployments, outages and signals, for the tests of its warnings and of `strict`. */
import { AssentClient, BusinessRejection, type SagaContext, type SagaOptions } from '@assent/client';
import type { SagaDefaults } from '@assent/context';
import { createParticipant } from '@assent/participant/standalone';
import type { StandardSchemaV1 } from '@standard-schema/spec';
import { TestCoordinator } from '../src/index.js';

export const MINUTE = 60_000;
export const DAY = 86_400_000;

export type Code<Payload = never> = (saga: SagaContext, payload: Payload) => Promise<unknown>;
export type Options = SagaOptions & SagaDefaults & { readonly payload?: StandardSchemaV1 };

/** The options with which a doubt is only logged. */
export const lenient = { strict: false };

const TARGET = { saga: 'flows.main', key: 'ada' };

export class SagaStage {
  /** What the steps have done, as in `+seat` for an action and `-seat` for its compensation. */
  readonly effects: string[] = [];
  readonly warnings: string[] = [];
  /** The steps whose calls fail, written like their effects. */
  readonly failing = new Set<string>();
  readonly coordinator = new TestCoordinator(
    {
      'shop.do': {
        action: ({ name }: { name?: string }) => this.perform(`+${name}`),
        compensate: ({ name }: { name?: string }) => this.perform(`-${name}`),
      },
      'shop.refuse': () => Promise.reject(new BusinessRejection('NO', 'The shop says no')),
    },
    { handlerTimeoutMs: 20_000 },
  );
  /** The options of the next deployment's participant. */
  service: Pick<Parameters<typeof createParticipant>[0], 'toRejection'> = {};
  private readonly client = new AssentClient({ coordinator: this.coordinator });
  private stop: (() => Promise<void>) | undefined;
  private signals = 0;

  /** Makes a stage that is emptied after each test. */
  static forEachTest(): SagaStage {
    const stage = new SagaStage();
    afterEach(() => stage.reset());
    return stage;
  }

  async deploy(code: Code, options: Options = {}): Promise<void> {
    await this.stop?.();
    const log = (entry: unknown) => void this.warnings.push(typeof entry === 'string' ? entry : JSON.stringify(entry));
    const logger = { info() {}, warn: log, error: log };
    const flows = createParticipant({ name: 'flows', coordinator: this.coordinator, logger, ...this.service });
    flows.saga('main', options, (payload, saga) => code(saga, payload as never));
    await flows.start();
    this.stop = () => flows.stop();
  }

  async start(code: Code, options: Options = {}, payload: object = {}): Promise<void> {
    await this.deploy(code, options);
    await this.client.saga('main', { gid: 'g', key: 'ada' }).code('flows.main', payload).run();
  }

  /** Sends a signal, and lets `thenMs` pass. */
  async signal(name: string, payload: object = {}, thenMs = 1_000): Promise<void> {
    this.signals += 1;
    await this.client.signal(TARGET, name, payload, { id: `signal-${this.signals}` });
    await this.coordinator.advance(thenMs);
  }

  /** Makes the saga's service unreachable from its next call on. */
  outage(forMs: number): void {
    this.coordinator.inject({ kind: 'request_lost', contract: 'flows.main', op: 'next', forMs });
  }

  /** Lets the chain of sagas finish, and returns its last one. */
  async end() {
    await this.coordinator.settle(400 * DAY);
    return (await this.client.get(TARGET))!;
  }

  async state() {
    return (await this.client.get(TARGET))!;
  }

  /** Repairs a stopped saga, as an operator would. */
  async repair(code: Code, options: Options = {}): Promise<void> {
    await this.deploy(code, options);
    await this.coordinator.retry((await this.client.get(TARGET))!.gid);
  }

  private perform(effect: string): void {
    if (this.failing.has(effect)) throw new Error(`${effect} is failing`);
    this.effects.push(effect);
  }

  private async reset(): Promise<void> {
    await this.coordinator.reset();
    await this.stop?.();
    this.stop = undefined;
    this.effects.length = 0;
    this.warnings.length = 0;
    this.failing.clear();
  }
}

export function step(saga: SagaContext, name: string, options = {}): Promise<unknown> {
  return saga.step('shop.do', { name }, options);
}

/** Matches a log that has exactly one line, with this text. */
export function onlyWarning(text: string): unknown[] {
  return [expect.stringContaining(text)];
}
