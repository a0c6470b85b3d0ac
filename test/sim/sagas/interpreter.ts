/** Turns a generated program into a saga function. The same function runs on Assent and on the reference. */
import { BusinessRejection, type SagaContext } from '@assent/client';
import type { Group, Part, Program, Step } from './programs.js';

/** The payload of a step. `path` names the place in the program, and thereby the step's effect. */
export interface Work extends Step {
  readonly path: string;
}

export interface Surroundings {
  readonly tickMs: number;
  /** The action and the compensation of inline steps. */
  readonly perform: (work: Work) => unknown;
  readonly compensate: (work: Work) => void;
  /** True once the failure of this value is recorded. Its callback succeeds from then on. */
  readonly hasFailed?: (path: string) => boolean;
  /** Reports a helper that was still running when its combinator settled, and that the program does not await again. */
  readonly leftBehind?: (path: string) => void;
  /** Reports a wait that has lost a `Promise.race`. */
  readonly outrun?: (wait: Promise<unknown>) => void;
}

export interface Round {
  readonly results: readonly unknown[];
}

class Missing extends Error {}

export function codeOf(error: unknown): string {
  const { code, errors } = error as { readonly code?: string; readonly errors?: readonly unknown[] };
  return errors === undefined ? (code ?? String(error)) : codeOf(errors[0]);
}

export class Interpreter {
  constructor(
    private readonly program: Program,
    private readonly around: Surroundings,
  ) {}

  readonly code = async ({ results: earlier }: Round, saga: SagaContext): Promise<unknown> => {
    const { rounds } = this.program;
    const results = [...earlier, await this.run(rounds[earlier.length]!, saga, 'p')];
    return results.length < rounds.length ? saga.continueWith({ results }) : results;
  };

  private async run(part: Part, saga: SagaContext, outer: string): Promise<unknown> {
    const path = `${outer}.${part.label}`;
    const { tickMs, outrun } = this.around;
    switch (part.kind) {
      case 'step':
        return this.step(part, saga, path);
      case 'value':
        return saga.value(path, () => path);
      case 'failedValue':
        return saga.value(path, () => this.failOnce(path)).catch((error: unknown) => error instanceof Missing);
      case 'progress':
        saga.progress({ path });
        return 'reported';
      case 'throw':
        throw new BusinessRejection('THROWN', path);
      case 'nothing':
        return 'nothing';
      case 'sleep':
        await saga.sleep(part.ticks * tickMs);
        return 'slept';
      case 'signal':
        return (await saga.signal(part.name, { timeoutMs: part.ticks * tickMs })) ?? 'timeout';
      case 'signalOrSleep': {
        const wait = saga.signal(part.name);
        const first = await Promise.race([wait, saga.sleep(part.ticks * tickMs)]);
        if (first === undefined) outrun?.(wait);
        return first ?? 'timeout';
      }
      case 'patched':
        return saga.patched(path) ? this.inTurn(part.parts, saga, path) : [];
      case 'awaitLater':
      case 'undoLater': {
        const started = this.step(part.step, saga, path);
        const results = await this.inTurn(part.parts, saga, path);
        return [results, await (part.kind === 'awaitLater' ? started : saga.undo(started))];
      }
      default:
        return this.group(part, saga, path);
    }
  }

  private async group({ kind, parts }: Group, saga: SagaContext, path: string): Promise<unknown> {
    const first = () => this.run(parts[0]!, saga, path);
    const rest = () => this.inTurn(parts.slice(1), saga, path);
    switch (kind) {
      case 'sequence':
        return this.inTurn(parts, saga, path);
      case 'loop':
        return [await this.inTurn(parts, saga, `${path}.i`), await this.inTurn(parts, saga, `${path}.j`)];
      case 'until':
        return JSON.stringify(await first()).includes('timeout') ? 'returned early' : rest();
      case 'catch':
        return first().catch(async (error: unknown) => [codeOf(error), await rest()]);
      case 'finally':
        try {
          return await first();
        } finally {
          await rest();
        }
      case 'background':
        void this.run(parts[0]!, saga, `${path}.bg`).catch(codeOf);
        return rest();
      case 'limited': {
        const limit = limiter(2);
        return Promise.all(parts.map((part) => limit(() => this.run(part, saga, path).catch(codeOf))));
      }
      case 'arms':
      case 'keptArms': {
        const arms = parts.map((part) => [`k${part.label}`, (scope: SagaContext) => this.run(part, scope, path)] as const);
        return saga.race(Object.fromEntries(arms), kind === 'arms' ? {} : { losers: 'keep' });
      }
      default:
        return this.combined({ kind, parts }, saga, path);
    }
  }

  private async combined({ kind, parts }: Group, saga: SagaContext, path: string): Promise<unknown> {
    const running = new Set(parts);
    const helpers = parts.map(async (part) => {
      try {
        return await this.run(part, saga, path);
      } finally {
        running.delete(part);
      }
    });
    try {
      if (kind === 'allSettled') return (await Promise.allSettled(helpers)).map(({ status }) => status);
      return await (kind === 'all' ? Promise.all(helpers) : kind === 'any' ? Promise.any(helpers) : Promise.race(helpers));
    } finally {
      if (kind === 'rejoinedRace') await Promise.allSettled(helpers);
      for (const { label } of running) this.around.leftBehind?.(`${path}.${label}`);
    }
  }

  private async inTurn(parts: readonly Part[], saga: SagaContext, path: string): Promise<unknown[]> {
    const results = [];
    for (const part of parts) results.push(await this.run(part, saga, path));
    return results;
  }

  private step(step: Step, saga: SagaContext, path: string): Promise<unknown> {
    const { tickMs, perform, compensate } = this.around;
    const work: Work = { ...step, path };
    const limit = step.timeout === undefined ? {} : { timeoutMs: step.timeout * tickMs };
    const pivot = { pivot: true } as const;
    if (step.via === 'run') {
      const options = { pivot, irreversible: { undo: 'none' }, compensated: { ...limit, undo: () => compensate(work) } } as const;
      return saga.run(path, () => perform(work), options[step.mode]);
    }
    const options = ({ pivot, irreversible: { compensate: 'none' }, compensated: limit } as const)[step.mode];
    return step.via === 'child' ? saga.child('shop.child', work, options) : saga.step('shop.work', work, options);
  }

  private failOnce(path: string): string {
    if (this.around.hasFailed?.(path)) return 'found';
    throw new Missing(path);
  }
}

function limiter(size: number): (work: () => Promise<unknown>) => Promise<unknown> {
  const waiting: (() => void)[] = [];
  let started = 0;
  return async (work) => {
    if (++started > size) await new Promise<void>((resolve) => waiting.push(resolve));
    const result = await work();
    waiting.shift()?.();
    return result;
  };
}
