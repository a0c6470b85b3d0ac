/** This build against the checkout that `--baseline` names. Each side runs its own coordinator and its own library. */
import { cpSync, existsSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { addResults, contest, looping, ratiosOf, warmUp } from '../contest.js';
import type { Figures, Unit } from '../figures.js';
import { dist } from '../processes.js';
import { type Form, SLOW_LOAD, startSagaForms } from '../saga-forms.js';
import { roundsAt } from '../settings.js';
import { openShop, ordering } from '../shop.js';
import { type Bench, FULL_LOAD, type Scenario } from './scenario.js';

const LOADS: readonly (readonly [Form, readonly number[]])[] = [
  ['remote', [FULL_LOAD, 16, 1]],
  ['inline', [FULL_LOAD, 1]],
  ['listed', [16, 1]],
  ['slow', [SLOW_LOAD]],
];

/** Without batches. */
export const baseline: Scenario = {
  name: 'baseline',
  title: 'throughput and latency against the checkout of --baseline, from one to 1,000 transactions in flight',
  async run(bench) {
    const { ground, settings, figures, say } = bench;
    const [earlier, current] = [await startSagaForms(ground, buildOfBaseline(bench)), await startSagaForms(ground)];
    for (const [form, levels] of LOADS) {
      const contenders = { current: current[form], earlier: earlier[form] };
      await warmUp(contenders, Math.max(FULL_LOAD, ...levels), (form === 'remote' ? 5 : 1) * settings.warmUpMs);
      for (const inFlight of levels) {
        say(`${form} steps, ${inFlight} in flight`);
        const results = await contest(
          contenders,
          inFlight,
          form === 'slow' ? { ...settings, rounds: 2 * settings.rounds } : roundsAt(inFlight, settings),
        );
        const prefix = `baseline.${form}.${inFlight}`;
        addResults(figures, prefix, results);
        for (const [name, part] of Object.entries({ ratio: 'perSecond', p50_ratio: 'p50Ms', p99_ratio: 'p99Ms' } as const))
          figures.add(`${prefix}.${name}`, 'ratio', ratiosOf(results.current, results.earlier, part));
      }
    }
  },
};

export const baselineCheckout: Scenario = {
  name: 'baseline-checkout',
  title: "the shop's orders by saga and by TCC against the coordinator and the services of --baseline",
  async run(bench) {
    const { ground, settings, figures, say } = bench;
    if (bench.baseline === null) return say('skipped: it requires --baseline DIR');
    const earlier = ground.pool((await openShop(ground, buildOfBaseline(bench))).orderUrl);
    const current = ground.pool((await openShop(ground)).orderUrl);
    for (const pattern of ['saga', 'tcc'] as const) {
      const contenders = { current: looping(ordering(current, pattern)), earlier: looping(ordering(earlier, pattern)) };
      await warmUp(contenders, FULL_LOAD, 10 * settings.warmUpMs);
      for (const inFlight of [FULL_LOAD, 1]) {
        say(`${pattern}, ${inFlight} in flight`);
        const results = await contest(contenders, inFlight, settings);
        const prefix = `baseline-checkout.${pattern}.${inFlight}`;
        addResults(figures, prefix, results);
        figures.add(`${prefix}.ratio`, 'ratio', ratiosOf(results.current, results.earlier));
      }
    }
  },
};

/** This build's folder `dist`, followed by that of `--baseline` if there is one. */
export function buildsOf(bench: Bench): readonly string[] {
  return bench.baseline === null ? [dist] : [dist, buildOfBaseline(bench)];
}

/** Each run has the results of `buildsOf`, in that order. The figures of the baseline get `earlier` in their names. */
export function addRuns<Part extends string>(
  figures: Figures,
  prefix: string,
  units: Readonly<Record<Part, Unit>>,
  runs: readonly (readonly Readonly<Record<Part, number>>[])[],
): void {
  for (const part of Object.keys(units) as Part[]) {
    const valuesOf = (build: number) => runs.map((run) => run[build]?.[part] ?? null);
    figures.add(`${prefix}.${part}`, units[part], valuesOf(0));
    figures.add(`${prefix}.earlier.${part}`, units[part], valuesOf(1));
  }
}

/** Returns a temporary `dist` that has the product of the baseline and the programs of this benchmark. */
export function buildOfBaseline({ ground, baseline: checkout }: Bench): string {
  if (checkout === null || !existsSync(join(checkout, 'dist/apps/coordinator')))
    throw new Error('the scenario baseline needs --baseline DIR, a checkout in which "npm ci && npm run build:fast" has been run');
  const folder = ground.folder();
  for (const path of ['node_modules', 'package.json']) symlinkSync(join(checkout, path), join(folder, path));
  for (const path of ['dist/apps', 'dist/libs']) cpSync(join(checkout, path), join(folder, path), { recursive: true });
  cpSync(join(dist, 'test'), join(folder, 'dist/test'), { recursive: true });
  return join(folder, 'dist');
}
